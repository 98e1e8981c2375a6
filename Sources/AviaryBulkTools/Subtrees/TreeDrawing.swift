package import AviaryCommandLine
import AviaryText
package import AviaryWire

/// The output of the shell's `tree`.
package struct TreeDrawing {
    private let depth: Int
    private let withStat: Bool
    private let isJSON: Bool

    /// - Parameter depth: the number of levels to show below the top.
    package init(depth: Int, withStat: Bool, isJSON: Bool) {
        self.depth = depth
        self.withStat = withStat
        self.isJSON = isJSON
    }

    /// - Parameter nodes: in depth-first order.
    package func write(_ nodes: [TreeWalk.Node], below top: Path, to output: Output) {
        let topDepth = top.depth
        var shownCount = 0
        for (path, stat) in nodes {
            let level = path.depth - topDepth
            guard level <= depth else { continue }
            shownCount += 1
            if isJSON {
                output.json { json in
                    json.beginObject()
                    json.add("path", path)
                    json.add(stat)
                    json.endObject()
                }
            } else {
                let name = level == 0 ? path.shown : Path.shown(Array(path.name))
                output.line(String(repeating: "  ", count: level) + label(name, stat, output))
            }
        }

        if isJSON || shownCount == 0 { return }
        let hidden = shownCount == nodes.count ? "" : ", \(shownCount) of them shown"
        output.line(output.dim("\(Words.count(nodes.count, "node"))\(hidden)"))
    }

    private func label(_ name: String, _ stat: Stat, _ output: Output) -> String {
        var label = stat.numChildren > 0 ? output.bold(name) : name
        if stat.isEphemeral { label += " " + output.good("ephemeral") }
        if withStat {
            label += output.dim(
                "  \(Words.count(Int(stat.dataLength), "byte")), version \(stat.version)")
        }
        return label
    }
}

extension Output {
    /// Writes a path on a line of its own.
    package func write(_ path: Path, isJSON: Bool) {
        guard isJSON else { return line(path.bytes) }
        json { json in
            json.beginObject()
            json.add("path", path)
            json.endObject()
        }
    }
}
