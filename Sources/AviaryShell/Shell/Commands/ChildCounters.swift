import AviaryClient
import AviaryText

/// How many nodes parents are to have had in all after an import, so that new sequential nodes are
/// numbered on from the old ones.
///
/// A sequential node's number is how many nodes were ever created below its parent. No request sets that
/// count: it grows by one with each node that is created, also if it is deleted at once.
@ShellActor
struct ChildCounters {
    /// More steps would take many minutes and fill the servers' logs.
    private static let mostSteps: Int64 = 10_000_000
    /// Servers take a request of one megabyte, unless they are told otherwise.
    private static let requestByteCount = 64 << 10
    /// Requests under way at a time.
    private static let window = 16

    private var wanted: [Path: Int64] = [:]

    init(_ records: [ExportedNode], at targets: [Path]) {
        for (record, target) in zip(records, targets) {
            // The server deletes a container that has had children and has none.
            if record.kind != .container { want(record.createdChildren, below: target) }
            if let number = target.sequenceNumber, let parent = target.parent {
                want(number + 1, below: parent)
            }
        }
    }

    private mutating func want(_ count: Int64, below parent: Path) {
        if count > 0 { wanted[parent] = max(count, wanted[parent] ?? 0) }
    }

    /// To be called when the nodes are there.
    func restore(_ shell: Shell) async throws(ShellError) {
        var stats = Pipelined(wanted.keys.sorted()) { [client = shell.client] in
            client.submit(.exists($0))
        }
        while let (parent, stat) = try await stats.next() {
            guard let stat, let wanted = wanted[parent], stat.createdChildren < wanted
            else { continue }
            let steps = wanted - stat.createdChildren
            if steps > Self.mostSteps {
                shell.console.error(
                    "New sequential nodes below \(parent.shown) are numbered from "
                        + "\(stat.createdChildren) on, not from \(wanted): that is more than "
                        + "\(Self.mostSteps) steps away")
            } else {
                try await advance(parent, by: Int(steps), shell)
            }
        }
    }

    private func advance(_ parent: Path, by steps: Int, _ shell: Shell) async throws(ShellError) {
        let child = parent / "import-counts-on"
        let perRequest = max(1, Self.requestByteCount / (2 * child.bytes.count + 100))
        var left = steps
        var pending: ArraySlice<Pending<MultiResults>> = []
        do throws(ClientError) {
            while left > 0 {
                let count = min(left, perRequest)
                left -= count
                var multi = Multi()
                for _ in 0..<count {
                    multi.create(child, nil)
                    multi.delete(child)
                }
                pending.append(shell.client.submit(.multi(multi)))
                if pending.count == Self.window { _ = try await pending.removeFirst().value }
            }
            for answer in pending { _ = try await answer.value }
        } catch {
            throw ShellError(
                "The nodes were imported, but new sequential ones below \(parent.shown) may fail: "
                    + "\(steps) nodes have to be created and deleted there first, and that is "
                    + "refused (\(ShellError(error).message))")
        }
    }
}

extension Stat {
    /// How many nodes were ever created below this one. What clients see as `cversion` is twice that,
    /// less the children there are.
    var createdChildren: Int64 { Int64(UInt32(bitPattern: cversion &+ numChildren) / 2) }
}

extension Path {
    /// The ten digits that the name of a sequential node ends with; nil if there are more or fewer.
    fileprivate var sequenceNumber: Int64? {
        let digits = name.reversed().prefix { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }
        guard digits.count == 10 else { return nil }
        let number = digits.reversed().reduce(Int64(0)) { $0 * 10 + Int64($1 - UInt8(ascii: "0")) }
        return number < Int64(Int32.max) ? number : nil
    }
}
