import AviaryClient
import AviaryDoctor
import AviarySystem
import AviaryTLS
import AviaryWire
import Zab

/// What one server has said at one moment.
struct Visit: Sendable {
    var reach = MemberFacts.Reach.answers
    var look = MemberSample()
    /// How long it took to open a session.
    var sessionMilliseconds: Int64?
    /// How far the server's clock is ahead, in milliseconds.
    var clockOffset: Int64?
    /// Nil if the server is standalone.
    var configuration: EnsembleConfiguration?
    var rootACL: [ACL]?
    var isAdminOpen = false
    var certificateDaysLeft: Int?
}

/// Asks one server by all ways there are.
struct ServerProbe: Sendable {
    private let client: ClientConfiguration
    private let transport: Transport

    private static let sessionLimit = Duration.seconds(3)

    /// - Throws: if a file for TLS cannot be used.
    init(tls: ClientTLS?) throws(ClientError) {
        var client = ClientConfiguration()
        client.tls = tls
        client.requestTimeout = Self.sessionLimit
        self.client = client
        var transport = Transport.tcp
        if let tls { transport = try .tls(tls) }
        self.transport = transport
    }

    var isEncrypted: Bool { client.tls != nil }

    /// All at a time; the visits are in the order of the hosts.
    func visitAll(_ hosts: [Host]) async -> [Visit] {
        await withTaskGroup(of: (Int, Visit).self) { group in
            for (index, host) in hosts.enumerated() {
                group.addTask {
                    async let isAdminOpen = self.isAdminOpen(host)
                    var visit = await self.visit(host)
                    visit.certificateDaysLeft = await self.certificateDaysLeft(host, visit.look)
                    visit.isAdminOpen = await isAdminOpen
                    return (index, visit)
                }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    private func visit(_ host: Host) async -> Visit {
        var visit = Visit()
        let question = FourLetterQuestion(host: host.name, port: host.port, over: transport)
        do throws(ConnectionFailure) {
            let answer = try await question.answer(to: "srvr")
            if answer.isEmpty { visit.reach = .closed }
            visit.look.take(answer, to: "srvr")
        } catch {
            visit.reach =
                switch error {
                case .silent: .silent
                case .closed: .closed
                default: .refused(error.description)
                }
        }
        guard visit.look.mode != nil else { return visit }
        let from = Clock.wallMilliseconds
        let complete = try? await ZooKeeper.withSession("\(host)", configuration: client) { zk in
            let isConnected = (try? await zk.connect(within: Self.sessionLimit)) != nil
            let to = Clock.wallMilliseconds
            var visit = visit
            // srvr again: only now the server is known to have heard of the epoch.
            for word in MemberSample.words {
                if let answer = await question.ask(word) { visit.look.take(answer, to: word) }
            }
            if isConnected {
                visit.sessionMilliseconds = to - from
                visit.clockOffset = visit.look.clockOffset(of: zk.sessionID, since: from, to)
                await Self.read(zk, into: &visit)
            }
            return visit
        }
        return complete ?? visit
    }

    private static func read(_ zk: ZooKeeper, into visit: inout Visit) async {
        if let data = try? await zk.getConfig().data, !data.isEmpty {
            visit.configuration = try? EnsembleConfiguration(received: ByteString(data))
        }
        visit.rootACL = try? await zk.getACL("/").acl
    }

    // MARK: Other ports

    /// Whether Apache's admin server answers others than its own machine.
    private func isAdminOpen(_ host: Host) async -> Bool {
        if host.isSocket || HostAddresses.isLoopback(host.name) { return false }
        let question = FourLetterQuestion(host: host.name, port: 8080)
        let answer = await question.ask("GET /commands/ruok HTTP/1.0\r\n\r\n")
        return answer?.contains("\"command\"") ?? false
    }

    /// Until the end of the certificate that the server shows to clients; nil: there is none.
    private func certificateDaysLeft(_ host: Host, _ look: MemberSample) async -> Int? {
        guard let port = look.setting("secureClientPort"), port > 0 else { return nil }
        let secure = PortQuestion(host: Host(name: host.name, port: port), client: TLSSettings())
        return await secure.certificateDaysLeft()
    }
}

extension MemberSample {
    /// How far the server's clock is ahead of this machine's, by a connection that was made between two moments;
    /// nil: it does not list the connection.
    fileprivate func clockOffset(
        of session: SessionID, since from: Int64, _ to: Int64
    ) -> Int64? {
        guard let at = connections?.first(where: { $0.session == "\(session)" })?.establishedAt
        else { return nil }
        return at < from ? at - from : at > to ? at - to : 0
    }
}
