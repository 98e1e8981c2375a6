/// The memory that this process may use before the kernel kills or throttles it: the lowest limit of its cgroup and that
/// group's ancestors, in cgroup v1 or v2, its `RLIMIT_DATA`, and the machine's memory.
package struct MemoryLimit: Sendable {
    /// This process's limit. The cgroup is looked up only once, but `bytes` rereads its limits,
    /// which may change while the process runs.
    package static let own = MemoryLimit(.own)

    /// The files that may hold a limit.
    package private(set) var files: [String] = []

    package init(_ groups: ControlGroups) {
        for (directories, isVersion2) in groups.hierarchies(of: "memory") {
            let names = isVersion2 ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"]
            files += directories.flatMap { directory in names.map { "\(directory)/\($0)" } }
            if !isVersion2, let own = directories.first { files.append("\(own)/memory.stat") }
        }
    }

    package var bytes: Int {
        // Without a limit, version 2 reports "max", and version 1 reports a number larger than any
        // machine's memory.
        files.compactMap { (try? readTextFile($0)).flatMap(Self.limit) }
            .reduce(min(Memory.machineBytes, OwnProcess.dataLimit), min)
    }

    /// `memory.stat` has the limit of ancestors that a container's mount hides.
    private static func limit(in text: String) -> Int? {
        let key = "hierarchical_memory_limit ".utf8
        // Splitting bytes is much cheaper than splitting characters.
        let lines = Array(text.utf8).split(separator: UInt8(ascii: "\n"))
        let value = lines.first { $0.starts(with: key) }?.dropFirst(key.count) ?? lines.first
        return value.flatMap { Int(String(decoding: $0, as: UTF8.self).prefix(while: \.isNumber)) }
    }
}
