import ArgumentParser

struct ChartScaleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scale", abstract: "Wait for the pods, and make exactly these the voters.",
        discussion: "The hook after an installation, upgrade or rollback. It is safe to repeat.")

    @OptionGroup var job: ChartJobOptions

    func run() async throws {
        do {
            let pods = try PodList(lines: job.lines)
            try await job.reconfigure(pods) { _ in pods.members }
        } catch {
            throw ContainerError.exit(for: error)
        }
    }
}
