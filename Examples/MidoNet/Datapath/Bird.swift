import Datapath
import MidoNetStorage

/// The files of a BIRD daemon that holds one uplink's BGP session.
struct Bird: Sendable {
    struct Report: Sendable {
        let status: String
        /// What the peer announces.
        let prefixes: [Subnet]
    }

    /// Each route is a node, and every agent searches them all. A peer that exceeds this is disconnected.
    private static let maximumRoutes = 1000

    private let folder: DaemonFolder

    var command: [String] {
        ["bird", "-f", "-c", folder.path + "/bird.conf", "-s", folder.path + "/control"]
    }

    static func with(_ peering: BGPPeering, at address: String, _ body: (Bird) async throws -> Void)
        async throws
    {
        try await DaemonFolder.with("bird.conf", containing: configuration(peering, at: address)) {
            try await body(Bird(folder: $0))
        }
    }

    /// It takes only numbers and validated addresses, so the topology cannot add a directive.
    static func configuration(_ peering: BGPPeering, at address: String) throws -> String {
        for text in [address, peering.peerAddress] where UInt32(ipv4: text) == nil {
            throw DatapathError(description: "\(text.debugDescription) is not an IPv4 address")
        }
        return """
            log stderr { warning, error, fatal };
            router id \(address);
            protocol device {}
            protocol static { ipv4; \(Set(peering.announced).map { "route \($0) blackhole; " }.joined())}
            protocol bgp peer {
                local \(address) as \(peering.localAS);
                neighbor \(peering.peerAddress) as \(peering.peerAS);
                multihop;
                hold time 4; keepalive time 1;
                connect delay time 1; connect retry time 2; error wait time 1, 8;
                graceful restart off;
                ipv4 { import all; import limit \(maximumRoutes) action restart; export where source = RTS_STATIC; };
            }

            """
    }

    func report() async throws -> Report {
        // The columns are the name, the protocol, the table, the state, the time, and BGP's own state.
        let state =
            try await ask("show protocols peer").first { $0.first == "peer" }?.dropFirst(5) ?? []
        guard state.first == "Established" else {
            return Report(status: "neighbours: 0, " + state.joined(separator: " "), prefixes: [])
        }
        let prefixes = try await ask("show route protocol peer").compactMap {
            $0.first.flatMap { Subnet(String($0)) }
        }
        return Report(status: "neighbours: 1, routes: \(prefixes.count)", prefixes: prefixes)
    }

    /// Returns the words of each line. A line begins with a code and a hyphen, or with a space. A code
    /// and a space end a reply, and the first reply is a greeting.
    private func ask(_ command: String) async throws -> [[Substring]] {
        let text = try await folder.ask(command, at: "control") { text in
            text.split(separator: "\n").count { $0.first != " " && $0.dropFirst(4).first == " " }
                > 1
        }
        return text.split(separator: "\n").map {
            $0.dropFirst($0.first == " " ? 1 : 5).split(separator: " ")
        }
    }
}
