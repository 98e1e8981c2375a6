import CJob
import Glibc

/// Distinguishes a signal sent only to this process from one that the whole job has already
/// received, as from systemd or `kill -- -PGID`. Forwarding the latter would interrupt the job's
/// cleanup.
///
/// The kernel does not report which other processes received a signal. So an idle child, the
/// witness, blocks all signals: any signal pending on it was sent to the whole job.
struct SignalWitness {
    /// How long to allow a sender to signal the job's other processes after it has signalled this
    /// process.
    static let delayMicroseconds: UInt32 = 50_000

    private(set) var process: pid_t?
    private var pending: UInt64 = 0
    private var reported: UInt64 = 0

    mutating func start() {
        let child = aviary_job_spawn_witness()
        process = child > 0 ? child : nil
    }

    /// Whether the witness has received the signal. A pending signal cannot be cleared, so this
    /// returns true only once per signal number.
    mutating func take(_ signal: CInt) -> Bool {
        refresh()
        let bit = UInt64(1) << (signal - 1) & pending & ~reported
        reported |= bit
        return bit != 0
    }

    /// Records a child's exit. The witness is killed when the command ends, so that this process
    /// has no children left once the job has ended.
    mutating func childEnded(_ child: pid_t, isCommand: Bool) {
        if child == process { process = nil }
        guard isCommand, let process else { return }
        refresh()
        kill(process, SIGKILL)
        waitpid(process, nil, 0)
        self.process = nil
    }

    private mutating func refresh() { pending |= process.flatMap(ProcessTree.pendingSignals) ?? 0 }
}
