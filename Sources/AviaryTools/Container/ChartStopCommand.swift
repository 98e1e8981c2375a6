import ArgumentParser
import AviaryCommandLine

struct ChartStopCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stop",
        abstract: "End a terminating pod's wait, even if that costs the quorum.",
        discussion: "For kubectl exec. Exits with 1 if the pod is not terminating.")

    /// Outlives a container that a failed probe restarts, so each new `PodAgent` removes it.
    static let marker = "/conf/stop"

    func run() async throws {
        guard await PodStatus.ofServer(at: PodAgent.ownHost).isStopping else {
            throw ToolExit.found("no server here is waiting to stop; delete the pod first")
        }
        try FileText.replace(Self.marker, with: "")
    }
}
