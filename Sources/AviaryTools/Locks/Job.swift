import AviaryRecipes
import AviarySystem
import CJob
import Dispatch
import Glibc
import Synchronization

/// A command and all processes that it starts, which may run only while a lock is held.
///
/// The command stays in this process group and terminal. This process adopts its orphans, so no descendant escapes.
final class Job: Sendable {
    struct SpawnError: Error {
        let code: CInt
    }

    struct Signal: Sendable {
        let number: CInt
        /// This whole process group has received it already.
        var isGroupWide = false
    }

    /// How long a suspended program has to restore the terminal.
    private static let suspensionGraceMicroseconds: UInt32 = 100_000
    private static let killIntervalMicroseconds: UInt32 = 10_000

    /// Children that this process had before its exec, such as the reader of `> >(tee log)`.
    private let outsiders = Set(ProcessTree.descendants())
    /// Set while processes of the job may exist.
    private let running = Mutex<Grant?>(nil)
    private let isAborted = Atomic(false)
    private let witness = Mutex(SignalWitness())
    private let exitStatus = Mutex<Int32?>(nil)

    /// Set once the job has ended by itself.
    var status: Int32? { exitStatus.withLock { $0 } }

    static func trapSignals() throws(SpawnError) -> AsyncStream<Signal> {
        let pipe = aviary_job_trap_signals()
        guard pipe >= 0 else { throw SpawnError(code: errno) }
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

    /// A private queue gets a thread however few cores there are, so blocking it never delays the lock.
    private static func onOwnThread(_ work: @escaping @Sendable () -> Void) {
        DispatchQueue(label: "aviary.job").async(execute: work)
    }

    /// Runs the job until its last process has ended. Cancelling the task sends SIGTERM, and SIGKILL after `grace`.
    ///
    /// - Returns: the command's exit status, or 128 plus the signal that ended it.
    func run(_ options: JobOptions, under grant: Grant, grace: Duration) async throws -> Int32 {
        let (count, allowsDaemons) = (options.words.count, options.allowDaemons)
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                // The command dies with the thread that starts it, so that one waits for it too.
                Self.onOwnThread { [self] in
                    continuation.resume(
                        with: Result { wait(for: try spawn(count, grant), allowsDaemons) })
                }
            }
        } onCancel: {
            isAborted.store(true, ordering: .releasing)
            Self.onOwnThread { [self] in
                send(Signal(number: SIGTERM))
                let end = ContinuousClock.now + grace
                while .now < end { usleep(Self.killIntervalMicroseconds) }
                // A process may fork between the search and the signal.
                while send(Signal(number: SIGKILL)) { usleep(Self.killIntervalMicroseconds) }
            }
        }
    }

    /// - Returns: false if the job is running already.
    func preventStart() -> Bool {
        isAborted.store(true, ordering: .releasing)
        return running.withLock { $0 == nil }
    }

    private func spawn(_ count: Int, _ grant: Grant) throws -> pid_t {
        try running.withLock { running in
            if isAborted.load(ordering: .acquiring) { throw CancellationError() }
            try grant.check()
            witness.withLock { $0.start() }
            var process: CInt = 0
            let code = unsafe aviary_job_spawn(
                CInt(count), "AVIARY_TOKEN=\(grant.token)", "AVIARY_NODE=\(grant.node)", &process)
            guard code == 0 else {
                witness.withLock { $0.childEnded(process, isCommand: true) }
                throw SpawnError(code: code)
            }
            running = grant
            return process
        }
    }

    private func wait(for command: pid_t, _ allowsDaemons: Bool) -> Int32 {
        defer { running.withLock { $0 = nil } }
        var result: CInt?
        var status: CInt = 0
        while case let child = unsafe aviary_job_reap(&status), child > 0 {
            witness.withLock { $0.childEnded(child, isCommand: child == command) }
            if child == command, result == nil { result = status }
            if result == nil { continue }
            if allowsDaemons, !isAborted.load(ordering: .acquiring) { break }
            if !outsiders.isEmpty, ProcessTree.descendants(except: outsiders).isEmpty { break }
        }
        if isAborted.load(ordering: .acquiring) {
            aviary_job_restore_terminal()
        } else {
            exitStatus.withLock { $0 = result }
        }
        return result ?? HoldingRun.Status.lost
    }

    /// Sends a signal that this process has received to every process of the job that has not.
    ///
    /// - Returns: false if the job has not started, or has ended.
    func forward(_ signal: Signal) -> Bool {
        if running.withLock({ $0 == nil }) { return false }
        if !signal.isGroupWide { usleep(SignalWitness.delayMicroseconds) }
        let isWitnessed = witness.withLock { $0.take(signal.number) }
        return send(Signal(number: signal.number, isGroupWide: signal.isGroupWide || isWitnessed))
    }

    @discardableResult
    private func send(_ signal: Signal) -> Bool {
        running.withLock { running in
            if running == nil { return false }
            let others = outsiders.union(witness.withLock { $0.process }.map { [$0] } ?? [])
            for process in ProcessTree.descendants(except: others)
            where !signal.isGroupWide || getpgid(process) != getpgrp() {
                kill(process, signal.number)
            }
            return true
        }
    }

    /// Suspends the job together with this process, which cannot confirm the lock meanwhile.
    func suspend(on signal: Signal) {
        if send(signal) { usleep(Self.suspensionGraceMicroseconds) }
        send(Signal(number: SIGSTOP))
        aviary_job_suspend()
        if running.withLock({ $0?.isValid }) == true { send(Signal(number: SIGCONT)) }
    }
}
