import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviarySystem
import AviaryText
import AviaryWire
import Zab

struct ChartTestCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "test", abstract: "Write a node, and read it from every pod.",
        discussion: """
            What `helm test` runs. The node is ephemeral.

            Exit status: 0 every pod has the node; 1 no attempt succeeded within --timeout; 2 \
            wrong usage.
            """)

    @OptionGroup var job: ChartJobOptions

    func run() async throws {
        do {
            let pods = try PodList(lines: job.lines)
            try await JobAttempts.run(for: job.timeout.duration) { _ in try await writeAndRead(pods)
            }
        } catch {
            throw ContainerError.exit(for: error)
        }
    }

    private func writeAndRead(_ pods: PodList) async throws {
        let path = Path("/aviary-test-\(Hexadecimal.secret(byteCount: 8))")
        try await job.connection(to: pods.members).options().withSession { writer in
            try await writer.create(path, "test", mode: .ephemeral)
            for pod in pods.members {
                try await job.connection(to: [pod]).options().withSession { reader in
                    _ = try await reader.linearizable(.getData(path))
                }
                writeToStandardOutput("\(pod.host) has the node\n")
            }
        }
    }
}
