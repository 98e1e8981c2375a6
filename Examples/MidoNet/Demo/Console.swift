import Datapath
import Dispatch
import MidoNetStorage
import Shared

/// Lets a user play the virtual machines of a host, and the BGP peers of its uplinks.
actor Console {
    private static let usage =
        "commands: send PORT SOURCE-PORT ADDRESS:PORT, link PORT up|down, peer UPLINK up|down"

    private var agent: Agent?

    /// Reads commands. The agent keeps running after the input ends.
    func run() async throws {
        let (lines, feed) = AsyncStream.makeStream(of: String.self)
        DispatchQueue.global().async {
            while let line = readLine() { feed.yield(line) }
        }
        say(Self.usage)
        for await line in lines {
            await execute(line.split(whereSeparator: \.isWhitespace).map(String.init))
        }
    }

    func attach(_ agent: Agent) async {
        self.agent = agent
        defer { self.agent = nil }
        async let _ = printErrors(of: agent)
        await VirtualMachines(agent: agent).answer { say("\($0.port) received \($0.packet)") }
    }

    private func printErrors(of agent: Agent) async {
        for await error in agent.icmpErrors.stream {
            say("\(error.cause.port): ICMP \(error.code.rawValue) for \(error.cause.packet)")
        }
    }

    private func execute(_ words: [String]) async {
        guard words.count >= 3 else { return say(Self.usage) }
        guard let agent, let port = await agent.boundPort(words[1]) else {
            return say("port \(words[1].debugDescription) is not on this host")
        }
        switch (words[0], ["up": true, "down": false][words[2]], words.count) {
        case ("link", let isUp?, 3): await agent.setInterface(of: port.id, isUp: isUp)
        case ("peer", let isUp?, 3) where port.uplinkRouter != nil:
            await agent.setPeer(of: port.id, isUp: isUp)
        case ("send", nil, 4):
            guard let number = UInt16(words[2]), let destination = Endpoint(words[3]) else {
                return say("send takes a source port up to 65535, and a destination as 10.0.0.3:80")
            }
            let source = Endpoint(VirtualMachines.address(at: port), Int(number))
            await agent.send(Packet(source: source, destination: destination), from: port.id)
        default: say(Self.usage)
        }
    }
}
