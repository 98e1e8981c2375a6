package import Glibc

/// The processes that have come from this one, as /proc shows them.
package enum ProcessTree {
    /// False if /proc is missing, or belongs to another pid namespace.
    package static var isAvailable: Bool {
        var target = [CChar](repeating: 0, count: 32)
        let count = unsafe readlink("/proc/self", &target, target.count)
        return target.prefix(max(count, 0)).elementsEqual("\(getpid())".utf8CString.dropLast())
    }

    /// Parents come before their children. Zombies are included, since their other threads may still run.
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
        guard let directory = unsafe opendir("/proc") else { return [] }
        defer { unsafe closedir(directory) }
        var found: [(pid_t, pid_t)] = []
        while let entry = unsafe readdir(directory) {
            let name = unsafe withUnsafePointer(to: &entry.pointee.d_name) { name in
                unsafe name.withMemoryRebound(to: CChar.self, capacity: 256) {
                    unsafe String(cString: $0)
                }
            }
            if let process = pid_t(name), let parent = parent(of: name) {
                found.append((process, parent))
            }
        }
        return found
    }

    /// A bit for each signal, from the lowest; nil if the process has ended.
    static func pendingSignals(of process: pid_t) -> UInt64? {
        let line = contents(of: "/proc/\(process)/status")?.split(separator: "\n").first {
            $0.hasPrefix("ShdPnd:")
        }
        return line.flatMap { UInt64($0.suffix(16), radix: 16) }
    }

    private static func contents(of path: String) -> String? {
        let file = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: 4096)
        let count = unsafe read(file, &bytes, bytes.count)
        return count > 0 ? String(decoding: bytes.prefix(count), as: UTF8.self) : nil
    }

    /// Nil if the process has ended.
    private static func parent(of process: String) -> pid_t? {
        // Number, name in brackets, state, parent. The name may hold anything.
        guard let text = contents(of: "/proc/\(process)/stat") else { return nil }
        guard let end = text.lastIndex(of: ")") else { return nil }
        let fields = text[end...].split(separator: " ")
        guard fields.count > 2 else { return nil }
        return pid_t(fields[2])
    }
}
