import ArgumentParser
import AviaryCommandLine

struct ChartStopCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "stop",
        abstract: "End a terminating pod's wait, even if that costs the quorum.",
        discussion: "For kubectl exec. Exits with 1 if the pod is not terminating.")

    /// Kubernetes never restarts a terminating pod's container, so this file cannot be stale.
    static let marker = "/conf/stop"

    func run() async throws {
        guard await PodStatus.ofServer(at: PodAgent.ownHost).isStopping else {
            throw ToolExit.found("no server here is waiting to stop; delete the pod first")
        }
        try FileText.replace(Self.marker, with: "")
    }
}
