import AviaryConfiguration
import AviaryCore
import AviaryText
import AviaryWire
import Zab

/// What a running server is and has. After a move, these need not be equal, but must be no worse.
struct ServerFacts {
    static let comparedNames = ["server.mode", "server.sockets", "server.zxid"]

    let release: ApacheRelease
    let mode: ServerMode
    let zxid: UInt64
    /// Nil if the caller may not inspect the process.
    var sockets: [ListeningSocket]?

    var isStandalone: Bool { mode == .standalone }

    /// Reads the answer to `srvr`. Nil if the server is not serving.
    init?(status: String) {
        let summary = ServerSummary(status)
        guard let version = summary.version, let mode = summary.mode, let zxid = summary.zxid
        else { return nil }
        release = ApacheRelease(text: version.number)
        (self.mode, self.zxid) = (mode, UInt64(bitPattern: zxid.rawValue))
    }

    var values: [String: String] {
        [
            "server.version": release.text, "server.mode": mode.rawValue,
            "server.zxid": "0x" + String(zxid, radix: 16),
            "server.sockets": sockets?.map(\.description).joined(separator: " ")
                ?? ServerProfile.unknown,
        ]
    }

    /// Whether this server's value of a check may replace the recorded one.
    func isNoWorse(
        _ value: String, in name: String, than recorded: String,
        _ configuration: ServerConfiguration
    ) -> Bool {
        switch name {
        case "server.mode":
            return mode != .readOnly
                && isStandalone == (ServerMode(rawValue: recorded) == .standalone)
        case "server.zxid", ServerProfile.rootZxid:
            let zxids = [recorded, value].compactMap { UInt64($0.trimmingPrefix("0x"), radix: 16) }
            return zxids.count == 2 && zxids[0] <= zxids[1]
        case "server.sockets":
            let former = recorded.split(separator: " ").compactMap { ListeningSocket($0) }
            let others = configuration.portsWithoutClients
            return sockets?.allSatisfy { socket in
                others.contains(socket.port) || former.contains { $0.covers(socket) }
            } ?? false
        default: return value == recorded
        }
    }
}

extension ServerConfiguration {
    fileprivate var portsWithoutClients: Set<Int> {
        let own = ensemble?.member(core.server)?.addresses ?? []
        let ports =
            own.flatMap { [$0.quorumPort, $0.electionPort] } + [
                links.observerMasterPort, admin.port ?? AdminConfiguration.defaultPort,
                admin.metricsPort, admin.metricsSecurePort,
            ]
        return Set(ports).subtracting([clientPort, encryption.secureClientPort])
    }
}
