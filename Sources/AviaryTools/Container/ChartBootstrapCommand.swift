import ArgumentParser
import AviaryCommandLine
import AviarySystem
import AviaryWire
import UnixSignals
import Zab

struct ChartBootstrapCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bootstrap", abstract: "Bootstrap the ensemble on pod 0, if no pod has data.",
        discussion: """
            The init container of every pod. It returns at once on other pods and on a volume with \
            data. Otherwise it waits until another pod reports data, which pod 0 will then copy, or \
            until every other pod reports that it has none. Only then does it create an empty tree.

            Exit status: 0 the server may start; 1 interrupted by a signal, or with --restore, a \
            pod has data or the backup is incomplete or corrupt; 2 wrong usage, an invalid list of \
            pods, or a file could not be read or written.
            """)

    @OptionGroup var paths: ContainerPaths

    @Option(
        help: ArgumentHelp(
            "The Helm chart's ConfigMap, which lists the pods.", valueName: "directory"))
    var ensemble: String

    @Option(
        help: ArgumentHelp(
            "Bootstrap the ensemble from this backup, in a Job that has pod 0's volume.",
            valueName: "backup"))
    var restore: String?

    private static let pollInterval = Duration.milliseconds(500)

    func run() async throws {
        // As PID 1 of its container, this process would ignore any signal for which it has no
        // handler.
        let signals = await UnixSignalsSequence(trapping: .sigterm, .sigint)
        let listener = Task { for await _ in signals { OwnProcess.exit(1) } }
        defer { listener.cancel() }
        do {
            let pods = try PodList(configMap: ensemble)
            if restore == nil, try pods.own().id != pods.members[0].id { return }
            let volume = PodVolume(paths)
            var reported: String?
            while let obstacle = try await attempt(volume) {
                if obstacle != reported { writeToStandardError("aviary: \(obstacle)\n") }
                reported = obstacle
                try await Task.sleep(for: Self.pollInterval)
            }
        } catch {
            throw ContainerError.exit(for: error)
        }
    }

    /// Makes one attempt to bootstrap. It rereads the ConfigMap each time, since an upgrade may
    /// change it.
    ///
    /// - Returns: a message that says what the pod is waiting for; nil if the server may start.
    private func attempt(_ volume: PodVolume) async throws -> String? {
        if try volume.hasData() { return try yield(to: "pod 0") }
        let others = try PodList(configMap: ensemble).members.dropFirst().map(\.host)
        let answers = zip(others, await others.concurrentMap { await PodStatus.ofServer(at: $0) })
        if let (host, _) = answers.first(where: { $1.report != nil && $1.report?.empty != true }) {
            return try yield(to: host)
        }

        let silent = answers.filter { $1.report == nil }
        guard silent.isEmpty else {
            let list = silent.map { "\($0) (\($1.condition))" }.joined(separator: ", ")
            let advice =
                silent.contains { $1.isUnknown }
                ? PodStatus.adviceOnUnknown : "Their servers must start; see kubectl describe pod"
            return "this volume is empty; waiting for pods that may have data: \(list). \(advice)"
        }

        guard try restore != nil || FileText.read("\(ensemble)/bootstrap") == "true" else {
            return "no pod has data; waiting for a restore, or for the value bootstrap=true"
        }
        try volume.found(from: restore)
        writeToStandardError("aviary: no pod had data; bootstrapped a new ensemble\n")
        return nil
    }

    private func yield(to holder: String) throws -> String? {
        guard restore != nil else { return nil }
        throw ToolExit.found(
            "\(holder) has data, so nothing was restored; a restore needs new volumes for all pods")
    }
}
