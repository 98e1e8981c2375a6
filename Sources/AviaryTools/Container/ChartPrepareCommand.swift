import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviarySystem
import AviaryWire
import Zab

struct ChartPrepareCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prepare",
        abstract: "Check an upgrade, and remove the members whose pods will go.",
        discussion: """
            The hook before an upgrade or rollback; if it fails, no pod is touched. It validates \
            AVIARY_CONFIG. It needs a quorum only to remove members, so that an upgrade can repair \
            an ensemble that is down.
            """)

    @Option(
        help: ArgumentHelp(
            "The Helm chart's ConfigMap as it is before the upgrade, if there is one.",
            valueName: "directory"))
    var ensemble: String

    @OptionGroup var job: ChartJobOptions

    func run() async throws {
        do {
            let pods = try PodList(lines: job.lines)
            try checkSettings(pods)
            guard Files.exists(PodList.file(in: ensemble)) else {
                return try await checkTakeover(pods)
            }
            let before = try PodList(configMap: ensemble)
            guard zip(before.members, pods.members).allSatisfy({ $0 == $1 }) else {
                throw ContainerError(
                    "the ids and names of members cannot change; keep minServerId, clusterDomain and the name of the headless Service"
                )
            }
            if pods.members.count < before.members.count { try await shrink(to: pods) }
        } catch {
            throw ContainerError.exit(for: error)
        }
    }

    private func checkSettings(_ pods: PodList) throws {
        // The pods get their JAAS file from secrets, which this upgrade may be about to create.
        let fixed =
            ["dataDir=/data", "\(ContainerSecurity.jaasKey)=zoo_jaas.conf"]
            + PodVolume.fixedSettings
        let settings = Environment["AVIARY_CONFIG"] ?? ""
        let text = ([settings] + fixed + pods.members.map { "server.\($0.id)=\($0.text)" }).joined(
            separator: "\n")
        let id = "\(pods.members[0].id)"
        let (_, warnings) = try ZooCfg.parse(text, file: "config") { _ in id }
        // A server only warns of a misspelled key.
        if let warning = warnings.first(where: { $0.message.hasPrefix("is not a key") }) {
            throw ContainerError(warning.description)
        }
    }

    /// Another chart's servers have a fixed list of members. New pods with another list could elect a second leader.
    private func checkTakeover(_ pods: PodList) async throws {
        let hosts = pods.members.map(\.host)
        let running = await (hosts + [pods.nextHost]).concurrentMap {
            await FourLetterQuestion(host: $0, port: PodList.clientPort).ask("srvr") != nil
        }
        if running.last == false, Set(running.dropLast()).count == 1 { return }
        let found =
            running.last == true
            ? "\(pods.nextHost) runs too" : "only \(running.count { $0 }) of these pods answer"
        throw ContainerError(
            "replicaCount is \(hosts.count), but \(found). To take over from another chart, set replicaCount "
                + "to its number of pods, and wait until all of them run; scale afterwards")
    }

    private func shrink(to pods: PodList) async throws {
        try await job.reconfigure(pods) { current in
            let kept = current.members.filter { member in
                pods.members.contains { $0.id == member.id }
            }
            guard kept.count > 1 || current.voters.count == 1 else {
                throw ContainerError(
                    "an ensemble cannot shrink to one pod; keep replicaCount at 3 or more, or restore a backup into a new release"
                )
            }
            return kept
        }
    }
}
