import ArgumentParser
import AviaryConfiguration

/// The options of `aviary tenant add` that set limits. A limit that is not given stays, and 0 lifts it.
struct TenantLimits: ParsableArguments {
    @Option(help: ArgumentHelp("Requests on each server; more have to wait.", valueName: "count"))
    var requestsPerSecond: Int?

    @Option(
        help: ArgumentHelp(
            "Bytes of requests and replies on each server, such as 10M.", valueName: "size"))
    var bytesPerSecond: ByteSize?

    @Option(help: ArgumentHelp("Connections to each server.", valueName: "count"))
    var connections: Int?

    @Option(help: ArgumentHelp("Watches on each server.", valueName: "count"))
    var watches: Int?

    @Option(help: ArgumentHelp("Ephemeral nodes in the ensemble.", valueName: "count"))
    var ephemerals: Int?

    @Option(help: ArgumentHelp("The hard quota on the subtree's nodes.", valueName: "count"))
    var nodes: Int?

    @Option(
        help: ArgumentHelp("The hard quota on the subtree's data, such as 100M.", valueName: "size")
    )
    var bytes: ByteSize?

    private var fields: [(key: String, option: String, value: Int?)] {
        [
            ("requestsPerSecond", "--requests-per-second", requestsPerSecond),
            ("bytesPerSecond", "--bytes-per-second", bytesPerSecond?.count),
            ("connections", "--connections", connections), ("watches", "--watches", watches),
            ("ephemerals", "--ephemerals", ephemerals),
        ]
    }

    var changesQuota: Bool { nodes != nil || bytes != nil }
    var setsQuota: Bool { (nodes ?? 0) > 0 || (bytes?.count ?? 0) > 0 }

    func validate() throws {
        let range = 0...Int(Int32.max)
        for (option, value) in fields.map({ ($0.option, $0.value) }) + [("--nodes", nodes)]
        where !range.contains(value ?? 0) {
            throw ValidationError("\(option) takes 1 to \(range.upperBound), or 0 for no limit.")
        }
    }

    func apply(to entry: TenantEntry, in settings: inout EnsembleSettings) {
        for case (let key, _, let value?) in fields {
            settings[entry.prefix + key] = value == 0 ? nil : "\(value)"
        }
    }
}
