/// The memory that this process may use before the kernel kills or throttles it: the lowest limit of its cgroup and that
/// group's ancestors, in cgroup v1 or v2, its `RLIMIT_DATA`, and the machine's memory.
package struct MemoryLimit: Sendable {
    /// This process's limit. The cgroup is looked up only once, but `bytes` rereads its limits,
    /// which may change while the process runs.
    package static let own = MemoryLimit(
        groups: (try? readTextFile("/proc/self/cgroup")) ?? "",
        mounts: (try? readTextFile("/proc/self/mountinfo")) ?? "")

    /// The files that may hold a limit.
    package private(set) var files: [String] = []

    /// - Parameters:
    ///   - groups: the text of `/proc/self/cgroup`.
    ///   - mounts: the text of `/proc/self/mountinfo`.
    package init(groups: String, mounts: String) {
        for group in groups.split(separator: "\n") {
            // The fields are the hierarchy, the controllers and the path. Version 2 names no
            // controllers.
            let fields = group.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { continue }
            let isVersion2 = fields[1].isEmpty
            guard isVersion2 || Self.hasMemory(fields[1]) else { continue }
            let names = isVersion2 ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"]
            for mount in mounts.split(separator: "\n") {
                let directories = Self.directories(of: fields[2], in: mount, isVersion2: isVersion2)
                files += directories.flatMap { directory in names.map { "\(directory)/\($0)" } }
                if !isVersion2, let own = directories.first { files.append("\(own)/memory.stat") }
            }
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
        let key = "hierarchical_memory_limit "
        let value = text.split(separator: "\n").first { $0.hasPrefix(key) }?.dropFirst(key.count)
        return Int((value ?? text[...]).prefix(while: \.isNumber))
    }

    /// The directories of a group and its ancestors in a mount, which may show only a part of the hierarchy.
    private static func directories(of group: Substring, in mount: Substring, isVersion2: Bool)
        -> [String]
    {
        let fields = mount.split(separator: " ")
        // Optional fields end with a dash. The type, the source and the options follow.
        guard let dash = fields.firstIndex(of: "-"), dash > 4, dash + 3 < fields.count,
            fields[dash + 1] == (isVersion2 ? "cgroup2" : "cgroup"),
            isVersion2 || hasMemory(fields[dash + 3])
        else { return [] }
        let (root, path) = (fields[3].split(separator: "/"), group.split(separator: "/"))
        guard path.starts(with: root), !path.contains("..") else { return [] }
        return (root.count...path.count).reversed().map {
            ([fields[4]] + path[root.count..<$0]).joined(separator: "/")
        }
    }

    private static func hasMemory(_ list: Substring) -> Bool {
        list.split(separator: ",").contains("memory")
    }
}
