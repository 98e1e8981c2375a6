/// Columns that are as wide as what is in them.
package struct TextTable {
    package enum Side { case left, right }

    private let sides: [Side]
    private var rows: [[String]]

    package init(_ columns: [(String, Side)]) {
        sides = columns.map(\.1)
        rows = [columns.map(\.0)]
    }

    package mutating func add(_ row: [String]) { rows.append(row) }

    /// - Parameter emphasize: marks the heading.
    package func lines(emphasize: (String) -> String) -> [String] {
        let widths = sides.indices.map { column in
            rows.map { DisplayWidth.of($0[column]) }.max() ?? 0
        }
        return rows.enumerated().map { index, row in
            let cells = row.indices.map { column in
                let gap = String(
                    repeating: " ", count: widths[column] - DisplayWidth.of(row[column]))
                let cell = sides[column] == .left ? row[column] + gap : gap + row[column]
                return index == 0 ? emphasize(cell) : cell
            }
            let line = cells.joined(separator: "  ")
            return index == 0 ? line : String(line.trimmingSuffix { $0 == " " })
        }
    }
}

extension String {
    fileprivate func trimmingSuffix(while isTrimmed: (Character) -> Bool) -> Substring {
        var end = endIndex
        while end > startIndex, isTrimmed(self[index(before: end)]) { end = index(before: end) }
        return self[..<end]
    }
}
