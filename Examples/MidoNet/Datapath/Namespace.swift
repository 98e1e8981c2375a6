import CDatapath
import Datapath
import Dispatch
import Glibc
import Synchronization

/// A network and PID namespace for one run of a command. Its only interface is a TAP device.
///
/// A thread of its own is the command's parent. The kernel kills the command, with all its
/// descendants, when that thread ends: at the latest when the agent is killed. swift-subprocess
/// cannot start it: that library has no option for a namespace or for a signal at the parent's death,
/// runs no code of its caller between `clone` and `exec`, and starts all children from one shared thread.
final class Namespace: Sendable {
    /// The shell stays process 1, because a command that changes its user would outlive the agent.
    private static let script = """
        PATH=$PATH:/usr/sbin:/sbin
        ip link set lo up && ip link set eth0 mtu "$2" up && ip address add "$1" dev eth0 &&
            ip route add default dev eth0 && shift 2 && "$@" < /dev/null
        exit
        """

    private let network: Int32
    private let jobs = Mutex<[@Sendable () -> Void]>([])
    private let wakeUps = DispatchSemaphore(value: 0)
    /// Set until the process is reaped, after which its pid could be another's.
    private let process = Mutex<pid_t?>(nil)

    private init(_ network: Int32) { self.network = network }

    static func with<Result>(
        receive: @escaping TAPDevice.Receiver, _ body: (Namespace, TAPDevice) async throws -> Result
    ) async throws -> Result {
        var tap: Int32 = -1
        let network = datapath_create_namespace("eth0", &tap)
        guard network >= 0 else { throw DatapathError.system("create a network namespace") }
        defer { close(network) }
        let (namespace, device) = (Namespace(network), TAPDevice(tap, receive: receive))
        try namespace.startThread()
        defer { namespace.wakeUps.signal() }
        return try await body(namespace, device)
    }

    /// Returns how the command has ended, once no process is left. Cancellation sends SIGTERM, and
    /// SIGKILL after `grace`.
    func run(_ command: [String], address: String, mtu: Int, grace: Duration) async throws -> String
    {
        try Task.checkCancellation()
        let child = try await onThread {
            let words = ["/bin/sh", "-c", Self.script, "namespace", address, "\(mtu)"] + command
            let arguments = words.map { strdup($0) }
            defer { for argument in arguments { free(argument) } }
            let child = datapath_spawn(self.network, arguments + [nil])
            guard child > 0 else { throw DatapathError.system("start a process") }
            return child
        }
        process.withLock { $0 = child }
        return try await withTaskCancellationHandler {
            try await onThread { self.reap(child) }
        } onCancel: {
            process.withLock { if $0 != nil { kill(-child, SIGTERM) } }
            Task {
                try await Task.sleep(for: grace)
                process.withLock { if $0 != nil { kill(child, SIGKILL) } }
            }
        }
    }

    private func reap(_ child: pid_t) -> String {
        var (info, status) = (siginfo_t(), Int32(0))
        while waitid(P_PID, id_t(child), &info, WEXITED | WNOWAIT) < 0, errno == EINTR {}
        process.withLock { $0 = nil }
        waitpid(child, &status, 0)
        return status & 0x7f == 0 ? "exit status \(status >> 8)" : "signal \(status & 0x7f)"
    }

    /// The thread ends when it is woken without a job.
    private func startThread() throws {
        var thread = pthread_t()
        let reference = Unmanaged.passRetained(self)
        errno = pthread_create(
            &thread, nil,
            { pointer in
                guard let pointer else { return nil }
                let namespace = Unmanaged<Namespace>.fromOpaque(pointer).takeRetainedValue()
                while true {
                    namespace.wakeUps.wait()
                    guard let job = namespace.jobs.withLock({ $0.popLast() }) else { return nil }
                    job()
                }
            }, reference.toOpaque())
        guard errno == 0 else {
            reference.release()
            throw DatapathError.system("start a thread")
        }
        pthread_detach(thread)
    }

    private func onThread<Value: Sendable>(_ job: @escaping @Sendable () throws -> Value)
        async throws -> Value
    {
        try await withCheckedThrowingContinuation { continuation in
            jobs.withLock { $0.append { continuation.resume(with: Result { try job() }) } }
            wakeUps.signal()
        }
    }
}
