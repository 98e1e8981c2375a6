import AviarySystem
import Glibc

/// What every exporter for Prometheus tells of its process.
enum ProcessFigures {
    static var families: [PrometheusText.Family] {
        var limit = rlimit()
        unsafe getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
        let memory = statusFields(["VmRSS", "VmSize"])
        let values: [(String, PrometheusText.Kind, String, Double?)] = [
            ("process_cpu_seconds_total", .counter, "Processor time used, in seconds.", cpuSeconds),
            ("process_open_fds", .gauge, "Open file descriptors.", Double(openFiles)),
            (
                "process_max_fds", .gauge, "The most file descriptors that may be open.",
                Double(limit.rlim_cur)
            ),
            (
                "process_resident_memory_bytes", .gauge, "Resident memory, in bytes.",
                memory["VmRSS"].map { Double($0) * 1024 }
            ),
            (
                "process_virtual_memory_bytes", .gauge, "Virtual memory, in bytes.",
                memory["VmSize"].map { Double($0) * 1024 }
            ),
            (
                "process_start_time_seconds", .gauge, "When the process started, in Unix time.",
                startSeconds
            ),
        ]
        return values.compactMap { name, kind, help, value in
            value.map { PrometheusText.Family(name, kind, help, [([], $0)]) }
        }
    }

    private static var cpuSeconds: Double {
        var time = timespec()
        unsafe clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    /// Read once: it does not change.
    private static let startSeconds: Double? = {
        guard let text = try? readTextFile("/proc/self/stat"),
            let uptime = try? readTextFile("/proc/uptime"), let end = text.lastIndex(of: ")"),
            let up = uptime.split(separator: " ").first.flatMap({ Double($0) })
        else { return nil }
        // The first field after the name is the third, and the start, in ticks since the boot, the 22nd.
        let fields = text[end...].split(separator: " ").dropFirst()
        guard fields.count > 19, let ticks = Double(fields[fields.startIndex + 19]) else {
            return nil
        }
        var now = timespec()
        unsafe clock_gettime(CLOCK_REALTIME, &now)
        return Double(now.tv_sec) - up + ticks / Double(sysconf(Int32(_SC_CLK_TCK)))
    }()

    private static var openFiles: Int {
        guard let handle = unsafe opendir("/proc/self/fd") else { return 0 }
        defer { unsafe closedir(handle) }
        var count = 0
        while unsafe readdir(handle) != nil { count += 1 }
        // The directory itself, the one above it, and the descriptor that reads it.
        return count - 3
    }

    /// In KiB.
    private static func statusFields(_ names: [String]) -> [String: Int] {
        guard let text = try? readTextFile("/proc/self/status") else { return [:] }
        var fields: [String: Int] = [:]
        for line in text.split(separator: "\n") {
            let parts = line.split(whereSeparator: { $0 == ":" || $0.isWhitespace })
            guard parts.count >= 2, names.contains(String(parts[0])) else { continue }
            fields[String(parts[0])] = Int(parts[1])
        }
        return fields
    }
}
