import ArgumentParser
import AviaryCommandLine

struct ChartStopCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stop",
        abstract: "End a terminating pod's wait, even if that costs the quorum.",
        discussion: """
            For kubectl exec.

            Exit status: 0 the server was asked to stop; 1 the pod is not terminating, or \
            /conf/stop could not be written; 2 wrong usage.
            """)

    /// Outlives a container that a failed probe restarts, so each new `PodAgent` removes it.
    static let marker = "/conf/stop"

    func run() async throws {
        guard await PodStatus.ofServer(at: PodAgent.ownHost).isStopping else {
            throw ToolExit.found("no server here is waiting to stop; delete the pod first")
        }
        try FileText.replace(Self.marker, with: "")
    }
}
