import CJob
import Dispatch
import Glibc
import Synchronization

/// A command and all processes that it starts, which may run only while a lock is held.
///
/// The command stays in this process's process group and terminal. This process adopts the
/// command's orphaned descendants, so that it can signal and wait for all of them.
package final class Job: Sendable {
    /// The lock that the job runs under.
    package struct Lease: Sendable {
        let variables: (token: String, node: String)
        let check: @Sendable () throws -> Void

        /// - Parameter check: throws once the lock is no longer held.
        package init(token: String, node: String, check: @escaping @Sendable () throws -> Void) {
            variables = ("AVIARY_TOKEN=\(token)", "AVIARY_NODE=\(node)")
            self.check = check
        }
    }

    package struct Signal: Sendable {
        package let number: CInt
        /// Whether the whole process group has already received the signal.
        var isGroupWide = false

        package var isSuspension: Bool { number == SIGTSTP }
    }

    /// How long a suspended program has to restore the terminal.
    private static let suspensionGraceMicroseconds: UInt32 = 100_000
    private static let killIntervalMicroseconds: UInt32 = 10_000
    /// Processes that outlive the command by less than this delay are not reported.
    private static let lingeringDelay = DispatchTimeInterval.seconds(1)

    /// Children that this process had before its exec, such as the reader of `> >(tee log)`.
    private let outsiders = Set(ProcessTree.descendants())
    /// The job's lease; non-nil while processes of the job may exist.
    private let running = Mutex<Lease?>(nil)
    private let isAborted = Atomic(false)
    private let witness = Mutex(SignalWitness())
    private let exitStatus = Mutex<Int32?>(nil)

    /// The exit status of a job whose processes could not be waited for.
    package static let lostStatus: Int32 = 125

    package init() {}

    /// The exit status; nil until the job has ended by itself.
    package var status: Int32? { exitStatus.withLock { $0 } }

    /// Terminates this process with SIGINT if SIGINT ended the job, so that a calling script stops
    /// too.
    package static func reraiseInterrupt(after status: Int32) {
        if status == 128 + SIGINT { aviary_job_reraise_interrupt() }
    }

    package static func trapSignals() throws(Errno) -> AsyncStream<Signal> {
        let pipe = aviary_job_trap_signals()
        guard pipe >= 0 else { throw .current }
        let (signals, continuation) = AsyncStream.makeStream(of: Signal.self)
        onOwnThread {
            var byte: UInt8 = 0
            while unsafe read(pipe, &byte, 1) == 1 {
                let number = CInt(byte) & ~AVIARY_JOB_FROM_TERMINAL
                continuation.yield(Signal(number: number, isGroupWide: number != CInt(byte)))
            }
        }
        return signals
    }

    /// Runs blocking work on a private queue, which gets its own thread even with few cores. The
    /// work therefore never delays the tasks that maintain the lock.
    private static func onOwnThread(_ work: @escaping @Sendable () -> Void) {
        DispatchQueue(label: "aviary.job").async(execute: work)
    }

    /// Runs the job until its last process has ended. Cancelling the task sends SIGTERM, and SIGKILL after `grace`.
    ///
    /// - Parameters:
    ///   - count: the number of trailing arguments of this process that form the command.
    ///   - lingering: called once with the processes that keep the job running after the command has
    ///     ended, parents first.
    /// - Returns: the command's exit status, or 128 plus the signal that ended it.
    package func run(
        lastArguments count: Int, allowsDaemons: Bool, under lease: Lease, grace: Duration,
        lingering: @escaping @Sendable ([String]) -> Void
    ) async throws -> Int32 {
        try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                // The command is killed when the thread that spawned it exits, so that thread also
                // waits for the command.
                Self.onOwnThread { [self] in
                    continuation.resume(
                        with: Result {
                            wait(for: try spawn(count, lease), allowsDaemons, lingering)
                        })
                }
            }
        } onCancel: {
            isAborted.store(true, ordering: .releasing)
            Self.onOwnThread { [self] in
                send(Signal(number: SIGTERM))
                let end = ContinuousClock.now + grace
                while .now < end { usleep(Self.killIntervalMicroseconds) }
                // Repeat until the job has ended, because a process may fork after the job's
                // processes were listed and before it is killed.
                while send(Signal(number: SIGKILL)) { usleep(Self.killIntervalMicroseconds) }
            }
        }
    }

    /// - Returns: false if the job is running already.
    package func preventStart() -> Bool {
        isAborted.store(true, ordering: .releasing)
        return running.withLock { $0 == nil }
    }

    private func spawn(_ count: Int, _ lease: Lease) throws -> pid_t {
        try running.withLock { running in
            if isAborted.load(ordering: .acquiring) { throw CancellationError() }
            try lease.check()
            witness.withLock { $0.start() }
            var process: CInt = 0
            let code = unsafe aviary_job_spawn(
                CInt(count), lease.variables.token, lease.variables.node, &process)
            guard code == 0 else {
                witness.withLock { $0.childEnded(process, isCommand: true) }
                throw Errno(code)
            }
            running = lease
            return process
        }
    }

    private func wait(
        for command: pid_t, _ allowsDaemons: Bool,
        _ lingering: @escaping @Sendable ([String]) -> Void
    ) -> Int32 {
        defer { running.withLock { $0 = nil } }
        var result: CInt?
        var status: CInt = 0
        while case let child = unsafe aviary_job_reap(&status), child > 0 {
            witness.withLock { $0.childEnded(child, isCommand: child == command) }
            if child == command, result == nil {
                result = status
                reportLater(to: lingering)
            }
            if result == nil { continue }
            if allowsDaemons, !isAborted.load(ordering: .acquiring) { break }
            if !outsiders.isEmpty, ProcessTree.descendants(except: outsiders).isEmpty { break }
        }
        if isAborted.load(ordering: .acquiring) {
            aviary_job_restore_terminal()
        } else {
            exitStatus.withLock { $0 = result }
        }
        return result ?? Self.lostStatus
    }

    private func reportLater(to lingering: @escaping @Sendable ([String]) -> Void) {
        DispatchQueue(label: "aviary.job").asyncAfter(deadline: .now() + Self.lingeringDelay) {
            [self] in
            let names = running.withLock { $0 == nil ? [] : processes }
                .compactMap(ProcessTree.description)
            if !names.isEmpty, !isAborted.load(ordering: .acquiring) { lingering(names) }
        }
    }

    private var processes: [pid_t] {
        let witness = witness.withLock { $0.process }
        return ProcessTree.descendants(except: outsiders.union(witness.map { [$0] } ?? []))
    }

    /// Forwards a signal to every process of the job that has not already received it.
    ///
    /// - Returns: false if the job has not started, or has ended.
    package func forward(_ signal: Signal) -> Bool {
        if running.withLock({ $0 == nil }) { return false }
        if !signal.isGroupWide { usleep(SignalWitness.delayMicroseconds) }
        let isWitnessed = witness.withLock { $0.take(signal.number) }
        return send(Signal(number: signal.number, isGroupWide: signal.isGroupWide || isWitnessed))
    }

    @discardableResult
    private func send(_ signal: Signal) -> Bool {
        running.withLock { running in
            if running == nil { return false }
            for process in processes where !signal.isGroupWide || getpgid(process) != getpgrp() {
                kill(process, signal.number)
            }
            return true
        }
    }

    /// Suspends the job together with this process, because a suspended process cannot verify that
    /// it still holds the lock.
    package func suspend(on signal: Signal) {
        if send(signal) { usleep(Self.suspensionGraceMicroseconds) }
        send(Signal(number: SIGSTOP))
        aviary_job_suspend()
        if (try? running.withLock({ $0 })?.check()) != nil { send(Signal(number: SIGCONT)) }
    }
}
