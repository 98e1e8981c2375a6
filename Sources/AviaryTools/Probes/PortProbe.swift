import AviaryClient
import AviaryCommandLine
import AviaryTLS
import AviaryText
import NIOCore
import NIOPosix

/// Probes the TLS setup of one client port, on Aviary or Apache. No session is opened.
struct PortProbe: Sendable {
    let host: Host
    /// The probing client's TLS settings. Without key files, the client presents no certificate.
    let client: TLSSettings

    private static let limit = TimeAmount.seconds(5)

    struct Meeting: Sendable {
        var look: TLSLook
        /// The answer to the four letter word, if any.
        var answer: String?
        /// Why there is no answer.
        var failure: String?

        var isServed: Bool { answer?.contains("ersion") == true }
    }

    func findings() async throws(TLSFileError) -> [TLSFinding] {
        var meetings: [(TLSSettings.Version, Meeting)] = []
        for version in TLSSettings.Version.allCases.sorted(by: >) {
            var settings = client
            settings.versions = [version]
            let context = try TLSContext(settings, as: [.client])
            let meeting = await meet(context)
            if !meeting.look.certificates.isEmpty { meetings.append((version, meeting)) }
        }
        guard let (_, first) = meetings.first else { return [await plain()] }
        let versions = meetings.map { $0.0.rawValue.replacing("TLSv", with: "") }
        var findings = [
            TLSFinding(.right, "speaks TLS \(versions.joined(separator: " and "))")
        ]
        if meetings.count == 1 {
            let others = meetings[0].0 == .tls13 ? "3.8" : "3.9.2 to 3.9.5"
            findings.append(
                TLSFinding(
                    .note,
                    "Java clients of ZooKeeper \(others) speak another version by default; set "
                        + "ssl.enabledProtocols=TLSv1.3,TLSv1.2 at the server"))
        }
        return await findings + certificate(first.look) + [admission(first)]
    }

    /// Sends a four letter word, even if the server's certificate is not trusted.
    func send(_ word: String) async throws(TLSFileError) -> Meeting {
        await meet(try TLSContext(client, as: [.client]), word: word)
    }

    /// The days until the port's certificate expires; nil if the port presents none.
    func certificateDaysLeft() async -> Int? {
        guard let context = try? TLSContext(client, as: [.client]) else { return nil }
        return await meet(context).look.certificates.first?.daysLeft
    }

    private func certificate(_ look: TLSLook) -> [TLSFinding] {
        guard let shown = look.certificates.first else { return [] }
        var findings = [
            TLSFinding(
                .right,
                "shows \(shown.name), for \(shown.hosts.hostList); expires \(shown.lastDay); issued by "
                    + shown.issuer
            )
        ]
        if !look.isForHost {
            findings.append(
                TLSFinding(
                    .wrong,
                    "its certificate is not for \(host.name), so clients that check names refuse it; "
                        + "connect by one of its names, or make one for both"))
        }
        if shown.daysLeft < 0 {
            findings.append(TLSFinding(.wrong, "its certificate has expired; renew it"))
        } else if shown.daysLeft < TLSContext.warnedDays {
            findings.append(
                TLSFinding(.note, "its certificate expires in \(shown.daysLeft) days; renew it"))
        }
        if let refusal = look.refusal {
            findings.append(TLSFinding(.wrong, "this client does not trust it: \(refusal)"))
        }
        return findings
    }

    private func admission(_ meeting: Meeting) async -> TLSFinding {
        if client.keyStore != nil {
            if meeting.isServed { return TLSFinding(.right, "accepts this client's certificate") }
            let reason = meeting.failure.map { ": it \($0)" } ?? ""
            return TLSFinding(
                .wrong,
                "does not accept this client's certificate\(reason); is its CA in the server's "
                    + "trust store?")
        }
        if meeting.isServed { return TLSFinding(.note, "lets clients in without a certificate") }

        // A port that requires TLS may drop the connection, which is an answer too.
        if (try? await speaksPlaintext()) == true {
            return TLSFinding(
                .note,
                "requires a certificate from clients with TLS, but also accepts plaintext without one"
            )
        }
        return TLSFinding(.right, "requires a certificate from each client, health checks included")
    }

    private func speaksPlaintext() async throws(ConnectionFailure) -> Bool {
        let answer = try await FourLetterProbe(host: host.name, port: host.port).answer(to: "srvr")
        let summary = ServerSummary(answer)
        return summary.version != nil || summary.isWithoutQuorum
    }

    /// Probes a port that does not speak TLS.
    private func plain() async -> TLSFinding {
        do throws(ConnectionFailure) {
            if try await speaksPlaintext() {
                return TLSFinding(
                    .wrong,
                    "speaks ZooKeeper without TLS, so clients with TLS fail here; TLS is on the port that "
                        + "secureClientPort names")
            }
            return TLSFinding(.wrong, "speaks neither TLS nor ZooKeeper")
        } catch {
            return TLSFinding(.wrong, "cannot be asked: \(error.description)")
        }
    }

    // MARK: One connection

    private func meet(_ context: TLSContext, word: String = "srvr") async -> Meeting {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let end = loop.makePromise(of: Meeting.self)
        let name = host.name
        let bootstrap = ClientBootstrap(group: loop).connectTimeout(Self.limit)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try context.look(at: channel, of: name, within: Self.limit) { look in
                        let meeting = Meeting(look: look, failure: look.failure?.description)
                        guard look.failure == nil else { return end.succeed(meeting) }
                        do {
                            let exchange = Self.exchange(word, after: meeting, end)
                            try channel.pipeline.syncOperations.addHandler(exchange)
                        } catch {
                            end.succeed(meeting)
                        }
                    }
                }
            }
        do {
            let channel = try await bootstrap.connect(host: name, port: host.port).get()
            channel.eventLoop.scheduleTask(in: Self.limit * 2) { channel.close(promise: nil) }
            return try await end.futureResult.get()
        } catch {
            let meeting = Meeting(look: TLSLook(), failure: "\(error)")
            end.succeed(meeting)
            return meeting
        }
    }

    /// Sends the word and waits for the answer. In TLS 1.3, only an answer shows the client that
    /// the server has accepted its certificate.
    private static func exchange(
        _ word: String, after meeting: Meeting, _ end: EventLoopPromise<Meeting>
    ) -> WordExchange {
        WordExchange(word) { text, error in
            var meeting = meeting
            meeting.failure = error.flatMap { TLSFailure(explaining: $0)?.description }
            if !text.isEmpty { meeting.answer = text }
            end.succeed(meeting)
        }
    }
}
