import AviarySystem

/// The standard Prometheus `process_*` metrics.
enum ProcessFigures {
    static var families: [PrometheusText.Family] {
        let memory = Memory.processBytes
        let values: [(String, PrometheusText.Kind, String, Double?)] = [
            (
                "process_cpu_seconds_total", .counter, "Processor time used, in seconds.",
                Clock.processSeconds
            ),
            (
                "process_open_fds", .gauge, "Open file descriptors.",
                Double(OwnProcess.openFileCount)
            ),
            (
                "process_max_fds", .gauge, "Limit on open file descriptors.",
                Double(OwnProcess.fileLimit)
            ),
            (
                "process_resident_memory_bytes", .gauge, "Resident memory, in bytes.",
                memory.map { Double($0.resident) }
            ),
            (
                "process_virtual_memory_bytes", .gauge, "Virtual memory, in bytes.",
                memory.map { Double($0.virtual) }
            ),
            (
                "process_start_time_seconds", .gauge, "When the process started, in Unix time.",
                OwnProcess.startSeconds
            ),
        ]
        return values.compactMap { name, kind, help, value in
            value.map { PrometheusText.Family(name, kind, help, [([], $0)]) }
        }
    }
}
