import AviaryClient
import AviaryRecipes
import MidoNetStorage
import Shared

/// Runs a host's agent, as its service manager would.
struct Hypervisor {
    let host: Host.ID
    let servers: Servers
    let settings: Agent.Settings
    let restartsAgent: Bool
    let report: @Sendable (String) -> Void

    func run(beside machines: @escaping @Sendable (Agent) async throws -> Void) async throws {
        var isRestart = false
        var predecessor: SessionCredentials?
        while true {
            let agent = try Agent(host, servers: servers, settings: settings, report: report)
            do {
                return try await first(
                    { [predecessor] in try await agent.run(after: predecessor) },
                    { try await machines(agent) })
            } catch is SessionGuard.Loss where restartsAgent {
                report("\(host): the agent has lost its session, and starts again")
            } catch Agent.Failure.hostTaken where isRestart {
                // The ensemble still has the previous session.
            }
            predecessor = await agent.zk?.credentials ?? predecessor
            _ = consume agent
            isRestart = true
            try await Task.sleep(for: .seconds(1))
        }
    }
}
