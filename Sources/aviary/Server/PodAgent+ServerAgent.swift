package import AviaryLaunch
package import AviaryTools

// The launcher and the tools do not import each other, so that a server builds without the tools.

extension PodAgent: ServerAgent {
    package func accompany(_ server: RunningServer, log: @escaping @Sendable (String) -> Void) async
    {
        await run(beside: server, log: log)
    }
}

extension RunningServer: PodServer {}
