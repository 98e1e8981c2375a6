import ArgumentParser
import AviaryCommandLine
import AviaryConfiguration
import AviarySystem
import AviaryWire
import Zab

struct ChartPrepareCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "prepare",
        abstract: "Refuse an upgrade that would harm the ensemble.",
        discussion: """
            The hook before an upgrade; if it fails, no pod is touched. It validates AVIARY_CONFIG, and \
            checks that the ensemble can spare the pods that will restart. Before a shrink it removes the \
            votes. Only that needs a quorum, so that an upgrade can repair an ensemble that is down.

            The chart describes the upgrade in AVIARY_TEMPLATE (the checksum of the pods' template, or \
            OnDelete), AVIARY_FORCE, AVIARY_PERSISTENT and AVIARY_PREVIOUS_PODS.

            Exit status: 0 the upgrade may proceed; 1 the state of the pods does not allow it, or \
            the votes could not be removed in time; 2 wrong usage, invalid settings, or a change \
            that is not allowed.
            """)

    @Option(
        help: ArgumentHelp(
            "The Helm chart's ConfigMap as it is before the upgrade, if there is one.",
            valueName: "directory"))
    var ensemble: String

    @OptionGroup var job: ChartJobOptions

    private var isForced: Bool { Environment["AVIARY_FORCE"] == "true" }

    func run() async throws {
        do {
            let pods = try PodList(lines: job.lines)
            try checkSettings(pods)

            let isTakeover = !Files.exists(PodList.file(in: ensemble))
            let before = isTakeover ? pods : try PodList(configMap: ensemble)
            let pairs = zip(before.members, pods.members)
            guard pairs.allSatisfy({ $0.id == $1.id && $0.addresses == $1.addresses }) else {
                throw ContainerError(
                    "the ids and names of members cannot change; keep minServerId, clusterDomain and the name of the headless Service"
                )
            }

            try await checkPods(before, becoming: pods, isTakeover: isTakeover)
            if pods.members.count < before.members.count {
                try await shrink(from: before, to: pods)
            }
        } catch {
            throw ContainerError.exit(for: error)
        }
    }

    private func checkSettings(_ pods: PodList) throws {
        // Use a placeholder for the JAAS file: the pods get the real one from secrets that may not
        // exist until this upgrade creates them.
        let fixed =
            ["dataDir=/data", "\(ContainerSecurity.jaasKey)=zoo_jaas.conf"]
            + PodVolume.fixedSettings
        let settings = Environment["AVIARY_CONFIG"] ?? ""
        let text = ([settings] + fixed + pods.members.map { "server.\($0.id)=\($0.text)" }).joined(
            separator: "\n")
        let id = "\(pods.members[0].id)"
        let (_, warnings) = try ZooCfg.parse(text, file: "config") { _ in id }
        // A server would only warn about a misspelled key, so treat that warning as an error here.
        if let warning = warnings.first(where: \.isUnknownKey) {
            throw ContainerError(warning.description)
        }
    }

    /// Returns once the running pods allow the upgrade.
    private func checkPods(_ before: PodList, becoming pods: PodList, isTakeover: Bool) async throws
    {
        let guardsRollout = try !isForced && changesTemplate()
        guard isTakeover || guardsRollout else { return }

        let links = try MemberLinks(ContainerVariables())
        let limit = min(JobAttempts.restartLimit, job.timeout.duration)
        try await JobAttempts.run(for: limit) { attempts in
            async let next = isTakeover ? PodStatus(host: pods.host(of: pods.nextID)) : nil
            let survey = await PodSurvey(before)
            let unlisted = await next

            if let unlisted {
                try pods.checkTakeover(
                    of: pods.ids.map { survey[$0] } + [unlisted],
                    statedCount: Environment["AVIARY_PREVIOUS_PODS"].flatMap { Int($0) })
            }
            if guardsRollout { try checkRollout(to: pods, with: links, survey) }

            // The checks let an upgrade repair pods that are down, and can compare the settings
            // only of pods that serve and report them. A further pod would refute a takeover's size.
            let refusing = "\(pods.pod(pods.nextID)) refuses connections"
            try attempts.rely(on: survey.absence ?? (unlisted?.reach == .refuses ? refusing : nil))
        }
    }

    private func changesTemplate() throws -> Bool {
        guard let template = Environment["AVIARY_TEMPLATE"], template != "OnDelete" else {
            return false
        }
        return try template != FileText.read("\(ensemble)/template")
    }

    private func checkRollout(to pods: PodList, with links: MemberLinks, _ survey: PodSurvey) throws
    {
        if Environment["AVIARY_PERSISTENT"] == "false" { try survey.checkCopies(of: pods.ids) }
        guard pods.members.count > 1 else { return }

        for running in survey.serving.compactMap({ survey[$0].agent?.links }) {
            if let steps = links.steps(from: running) { throw ContainerError(steps) }
        }
        try survey.checkRollout(of: pods.ids)
    }

    private func shrink(from before: PodList, to pods: PodList) async throws {
        try await job.reconfigure(before) { current in
            current.members.filter { pods.ids.contains($0.id) }
        } unless: { survey in
            // The agents still have the longer list, so they would not remove the votes.
            try checkShrink(to: pods, survey)
            return false
        }
    }

    private func checkShrink(to pods: PodList, _ survey: PodSurvey) throws {
        let kept = survey.voters.filter(pods.ids.contains)
        guard kept.count > 1 || survey.voters.count == 1 || isForced && survey.hasAgents else {
            let remedy = survey.hasAgents ? "set" : "first upgrade at this size, and then set"
            throw ContainerError(
                "an ensemble cannot shrink to one pod, whose volume would be the only copy; keep "
                    + "replicaCount at 3 or more, or \(remedy) rollout.force=true")
        }

        let absent = kept.filter { !survey.staying.contains($0) }
        guard 2 * absent.count < kept.count else {
            throw EnsembleRefusal(
                reason: "the pods that stay have no quorum; first repair \(survey.explain(absent))")
        }
    }
}
