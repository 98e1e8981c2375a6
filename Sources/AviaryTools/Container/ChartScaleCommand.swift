import ArgumentParser

struct ChartScaleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scale", abstract: "Wait until exactly these pods are the voters.",
        discussion: """
            The hook after an installation or upgrade. The pods change the voters themselves; for pods \
            of an earlier chart, this command does. It is safe to repeat.

            Exit status: 0 these pods are the voters; 1 that was not achieved within --timeout; 2 \
            wrong usage.
            """)

    @OptionGroup var job: ChartJobOptions

    func run() async throws {
        do {
            let pods = try PodList(lines: job.lines)
            try await job.reconfigure(pods) { current in
                pods.members(joining: current)
            } unless: { survey in
                // Terminating pods may belong to a release that was just uninstalled.
                guard !survey.staying.isEmpty else {
                    let doubt =
                        survey.unknown.isEmpty
                        ? "" : ", and perhaps \(survey.explain(survey.unknown))"
                    throw EnsembleRefusal(reason: "only terminating pods serve\(doubt)")
                }
                if survey.isDueToChangeClientPorts {
                    throw EnsembleRefusal(
                        reason: "\(pods.pod(pods.ids[0])) has yet to change the client port in the "
                            + "members' lines; see its log")
                }
                guard survey.hasAgents, let reason = survey.difference else {
                    return survey.hasAgents
                }
                throw EnsembleRefusal(reason: reason)
            }
        } catch {
            throw ContainerError.exit(for: error)
        }
    }
}
