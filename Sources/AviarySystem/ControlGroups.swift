/// Finds the directories that hold the limits of a process's cgroups, in cgroup v1 or v2.
package struct ControlGroups: Sendable {
    /// The directories of a group and its ancestors, innermost first.
    typealias Hierarchy = (directories: [String], isVersion2: Bool)

    package static var own: ControlGroups {
        ControlGroups(
            groups: (try? readTextFile("/proc/self/cgroup")) ?? "",
            mounts: (try? readTextFile("/proc/self/mountinfo")) ?? "")
    }

    private let groups: String
    private let mounts: String

    /// - Parameters:
    ///   - groups: the text of `/proc/self/cgroup`.
    ///   - mounts: the text of `/proc/self/mountinfo`.
    package init(groups: String, mounts: String) { (self.groups, self.mounts) = (groups, mounts) }

    /// The mounted hierarchies that may have this controller's files.
    func hierarchies(of controller: Substring) -> [Hierarchy] {
        groups.split(separator: "\n").flatMap { group -> [Hierarchy] in
            // The fields are the hierarchy, the controllers and the path. Version 2 names no
            // controllers.
            let fields = group.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard fields.count == 3 else { return [] }
            let isVersion2 = fields[1].isEmpty
            guard isVersion2 || fields[1].split(separator: ",").contains(controller) else {
                return []
            }
            return mounts.split(separator: "\n").compactMap { mount in
                Self.directories(of: fields[2], in: mount, controller, isVersion2: isVersion2)
                    .map { ($0, isVersion2) }
            }
        }
    }

    /// Nil if the group is not in this mount, which may show only a part of the hierarchy.
    private static func directories(
        of group: Substring, in mount: Substring, _ controller: Substring, isVersion2: Bool
    ) -> [String]? {
        let fields = mount.split(separator: " ")
        // Optional fields end with a dash. The type, the source and the options follow.
        guard let dash = fields.firstIndex(of: "-"), dash > 4, dash + 3 < fields.count,
            fields[dash + 1] == (isVersion2 ? "cgroup2" : "cgroup"),
            isVersion2 || fields[dash + 3].split(separator: ",").contains(controller)
        else { return nil }
        let (root, path) = (fields[3].split(separator: "/"), group.split(separator: "/"))
        guard path.starts(with: root), !path.contains("..") else { return nil }
        return (root.count...path.count).reversed().map {
            ([fields[4]] + path[root.count..<$0]).joined(separator: "/")
        }
    }
}
