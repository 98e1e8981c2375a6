import Datapath
import Dispatch
import Glibc
import Synchronization

/// One run of a program, without a shell.
final class Subprocess: Sendable {
    enum End: Equatable {
        case exited(status: Int32)
        case killed(signal: Int32)
    }

    private static let readBytes = 1 << 16

    /// Set until the process is reaped, after which its pid could be another's.
    private let process: Mutex<pid_t?>
    private let pid: pid_t
    private let output: Int32

    /// Looks for the program in `PATH`. Cancellation kills it.
    ///
    /// - Returns: how it has ended, and its standard output and standard error together.
    static func run(_ program: String, _ arguments: [String]) async throws -> (End, String) {
        let child = try Subprocess(program, arguments)
        let result: (End, String) = await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                DispatchQueue.global().async {
                    let text = child.readOutput()
                    continuation.resume(returning: (child.reap(), text))
                }
            }
        } onCancel: {
            child.process.withLock { if let pid = $0 { kill(pid, SIGKILL) } }
        }
        try Task.checkCancellation()
        return result
    }

    private init(_ program: String, _ arguments: [String]) throws {
        // Unlike `pipe`, this can keep both ends from other children that start meanwhile.
        var ends: [Int32] = [-1, -1]
        guard
            socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0
        else { throw DatapathError.system("run \(program)") }
        defer { close(ends[1]) }

        do {
            pid = try Self.spawn(program, arguments, output: ends[1])
        } catch {
            close(ends[0])
            throw error
        }
        process = Mutex(pid)
        output = ends[0]
    }

    private static func spawn(_ program: String, _ arguments: [String], output: Int32) throws
        -> pid_t
    {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO)
        posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO)

        // The threads of tasks block signals. A child would inherit that, and miss its own alarm.
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var none = sigset_t()
        sigemptyset(&none)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK))

        let words = ([program] + arguments).map { strdup($0) }
        defer { for word in words { free(word) } }
        var pid: pid_t = 0
        errno = posix_spawnp(&pid, program, &actions, &attributes, words + [nil], environ)
        guard errno == 0 else { throw DatapathError.system("run \(program)") }
        return pid
    }

    private func readOutput() -> String {
        defer { close(output) }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: Self.readBytes)
        while true {
            let count = read(output, &buffer, Self.readBytes)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { return String(decoding: bytes, as: UTF8.self) }
            bytes += buffer[..<count]
        }
    }

    private func reap() -> End {
        var info = siginfo_t()
        while waitid(P_PID, id_t(pid), &info, WEXITED | WNOWAIT) < 0, errno == EINTR {}
        process.withLock { $0 = nil }

        var status: Int32 = 0
        waitpid(pid, &status, 0)
        let signal = status & 0x7f
        return signal == 0 ? .exited(status: status >> 8) : .killed(signal: signal)
    }
}
