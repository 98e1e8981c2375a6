import Glibc

/// This process's id and resource usage.
package enum OwnProcess {
    package static var id: Int { Int(getpid()) }

    package static var userID: UInt32 { geteuid() }

    package static func exit(_ status: CInt) -> Never { Glibc.exit(status) }

    /// The number of open file descriptors, excluding the descriptor used for counting.
    package static var openFileCount: Int {
        let directory = "/proc/self/fd"

        // Since Linux 6.2 the directory's size is the count, which saves a look-up for each entry.
        if let size = try? Files.status(of: directory).size, size > 0 { return size }
        return Files.entryCount(in: directory).map { $0 - 1 } ?? 0
    }

    private static let openFiles = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)

    package static var fileLimit: Int { softLimit(of: openFiles) }

    /// How many more files and sockets can be opened.
    package static var freeDescriptors: Int { fileLimit - openFileCount }

    /// The limit on the heap and thread stacks, in bytes (`ulimit -d`).
    static var dataLimit: Int { softLimit(of: __rlimit_resource_t(RLIMIT_DATA.rawValue)) }

    private static func softLimit(of resource: __rlimit_resource_t) -> Int {
        var limit = rlimit()
        return unsafe getrlimit(resource, &limit) == 0 ? Int(clamping: limit.rlim_cur) : .max
    }

    /// Raises the soft limit on open files, because each client takes a descriptor and the limit is
    /// often 1024.
    package static func raiseFileLimit() {
        var limit = rlimit()
        guard unsafe getrlimit(openFiles, &limit) == 0 else { return }
        limit.rlim_cur = limit.rlim_max
        unsafe setrlimit(openFiles, &limit)
    }

    /// The process's start time. It is read only once, because it does not change.
    package static let startSeconds: Double? = {
        guard let text = try? readTextFile("/proc/self/stat"),
            let uptime = try? readTextFile("/proc/uptime"), let end = text.lastIndex(of: ")"),
            let up = uptime.split(separator: " ").first.flatMap({ Double($0) })
        else { return nil }
        // Field 3 is the first after the name; field 22 is the start time in ticks since boot.
        let fields = text[end...].split(separator: " ").dropFirst()
        guard fields.count > 19, let ticks = Double(fields[fields.startIndex + 19]) else {
            return nil
        }
        return Double(Clock.wallMilliseconds / 1000) - up + ticks
            / Double(sysconf(Int32(_SC_CLK_TCK)))
    }()
}
