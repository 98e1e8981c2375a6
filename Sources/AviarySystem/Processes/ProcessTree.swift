package import Glibc

/// Other processes, as /proc shows them.
package enum ProcessTree {
    /// Whether /proc is usable. False if it is missing or belongs to another pid namespace.
    package static var isAvailable: Bool {
        var target = [CChar](repeating: 0, count: 32)
        let count = unsafe readlink("/proc/self", &target, target.count)
        return target.prefix(max(count, 0)).elementsEqual("\(getpid())".utf8CString.dropLast())
    }

    /// The descendants of this process. Parents come before their children. Zombies are included,
    /// since their other threads may still run.
    package static func descendants(except outsiders: Set<pid_t> = []) -> [pid_t] {
        var byParent = Dictionary(
            grouping: parents().filter { !outsiders.contains($0.process) }, by: \.parent)
        var found: [pid_t] = []
        var next = [getpid()]
        while let parent = next.popLast() {
            let children = byParent.removeValue(forKey: parent)?.map(\.process) ?? []
            found += children
            next += children
        }
        return found
    }

    private static func parents() -> [(process: pid_t, parent: pid_t)] {
        (Files.names(in: "/proc") ?? []).compactMap { name in
            pid_t(name).flatMap { process in parent(of: name).map { (process, $0) } }
        }
    }

    /// The pid of another process that has a file under the directory open for writing. Other
    /// users' processes may be invisible.
    ///
    /// - Parameter directory: the directory's canonical path.
    package static func writer(below directory: String) -> Int? {
        let own = OwnProcess.id
        return (Files.names(in: "/proc") ?? []).compactMap { Int($0) }.first { process in
            if process == own { return false }
            let folder = "/proc/\(process)/fd"
            return (Files.names(in: folder) ?? []).contains {
                isWritten("\(folder)/\($0)", directory)
            }
        }
    }

    /// The mode of a link in /proc/PID/fd reflects how the file was opened.
    private static func isWritten(_ link: String, _ directory: String) -> Bool {
        guard let file = try? Files.status(of: link, followsLinks: false), file.mode & S_IWUSR != 0
        else { return false }
        guard let path = Files.canonical(link), path.hasPrefix("\(directory)/") else {
            return false
        }
        // A process in another container may have its own file at that path.
        return (try? Files.status(of: link).inode) == (try? Files.status(of: path).inode)
    }

    /// A process as a message names it, such as `4711 (sleep)`; nil if it has exited.
    static func description(of process: pid_t) -> String? {
        contents(of: "/proc/\(process)/comm").map { "\(process) (\($0.dropLast()))" }
    }

    /// A bit mask with signal 1 in the lowest bit; nil if the process has exited.
    static func pendingSignals(of process: pid_t) -> UInt64? {
        let line = contents(of: "/proc/\(process)/status")?.split(separator: "\n").first {
            $0.hasPrefix("ShdPnd:")
        }
        return line.flatMap { UInt64($0.suffix(16), radix: 16) }
    }

    private static func contents(of path: String) -> String? {
        (try? Files.read(path, limit: 1 << 20)).map { String(decoding: $0, as: UTF8.self) }
    }

    /// The parent's pid; nil if the process has exited.
    private static func parent(of process: String) -> pid_t? {
        // The fields are pid, name in parentheses, state and parent. The name may contain any
        // character.
        guard let text = contents(of: "/proc/\(process)/stat") else { return nil }
        guard let end = text.lastIndex(of: ")") else { return nil }
        let fields = text[end...].split(separator: " ")
        guard fields.count > 2 else { return nil }
        return pid_t(fields[2])
    }
}
