import ArgumentParser
package import AviaryClient
package import AviaryConfiguration
import AviaryLoad
import FoundationEssentials
package import NIOCore

/// Sends an `OwnWord` with every login that a session would have: certificate, SASL and `--auth`.
package struct WordClient: Sendable {
    /// Plaintext, without a login.
    package static let anonymous = WordClient()

    package private(set) var transport = Transport.tcp
    private var sasl: SASLInitiator?
    private var login = WordLogin()
    private var origins = LoginOrigins(ClientConfiguration())

    private struct Arguments: Encodable {
        let query: (any Encodable)?
        let login: WordLogin

        func encode(to encoder: any Encoder) throws {
            try query?.encode(to: encoder)
            try login.encode(to: encoder)
        }
    }

    private init() {}

    /// - Throws: an exit code if a file for TLS cannot be used.
    package init(_ client: ClientConfiguration) throws {
        login.auth = client.credentials.first.map {
            "\($0.scheme):\(String(decoding: $0.credential, as: UTF8.self))"
        }
        sasl = SASLInitiator(client)
        var used = client
        if sasl == nil { used.sasl = nil }
        origins = LoginOrigins(used)
        do throws(ClientError) {
            if let tls = client.tls { transport = try .tls(tls) }
        } catch {
            throw ToolExit.unusable(error.cause)
        }
    }

    /// The same transport, including any certificate, without SASL and `--auth`.
    package var withoutLogin: WordClient {
        var client = WordClient()
        client.transport = transport
        return client
    }

    /// Logs in, and sends a word. The caller closes the connection.
    ///
    /// - Parameter inner: the word that follows `diag`.
    package func open(
        _ word: OwnWord, inner: String = "", _ query: (any Encodable)? = nil, at host: Host,
        silenceLimit: TimeAmount
    ) async throws(WordFailure) -> WordConnection {
        let connection = try await WordConnection.open(
            host, over: transport, silenceLimit: silenceLimit, origins: origins)
        do {
            if let sasl { try await Self.logIn(sasl, at: host, on: connection) }
        } catch {
            connection.close()
            let failure = WordFailure(error, origins)
            guard failure == .connection(.closed) else { throw failure }
            // Apache hangs up on `sasl`. The caller then gets no answer, as for any unknown word.
            return connection
        }
        let arguments = jsonLine(Arguments(query: query, login: login))
        connection.send(ByteBuffer(string: "\(word.rawValue)\(inner) \(arguments)\n"))
        return connection
    }

    /// The whole answer, which is empty if the server does not know the word, and the connection's
    /// `loginNote`.
    package func answer(
        to word: OwnWord, inner: String = "", _ query: (any Encodable)? = nil, at host: Host,
        silenceLimit: TimeAmount = FourLetterProbe.limit
    ) async throws(WordFailure) -> (text: String, loginNote: String) {
        let connection = try await open(
            word, inner: inner, query, at: host, silenceLimit: silenceLimit)
        defer { connection.close() }
        var answer = ByteBuffer()
        while answer.readableBytes <= WordExchange.maximumResponseBytes,
            let bytes = try await connection.readUnlessEnded()
        {
            answer.writeImmutableBuffer(bytes)
        }
        return (String(buffer: answer), connection.loginNote)
    }

    /// Nil if the server does not know the word.
    package func reply(to word: OwnWord, _ query: (any Encodable)? = nil, at host: Host)
        async throws(WordFailure) -> WordReply?
    {
        let (text, note) = try await answer(to: word, query, at: host, silenceLimit: .seconds(10))
        var reply = try? JSONDecoder().decode(WordReply.self, from: Data(text.utf8))
        if reply?.isDenied == true, let error = reply?.error {
            reply?.error = error.adding(loginNote: note)
        }
        return reply
    }

    private static func logIn(_ sasl: SASLInitiator, at host: Host, on connection: WordConnection)
        async throws
    {
        var sasl = sasl
        let origin = connection.origins.sasl
        var token = try await sasl.firstToken(for: host)
        while true {
            connection.send(SASLWord.request(token))
            let (status, answer) = try await saslReply(on: connection)
            switch status {
            case .challenge: token = try await sasl.token(after: answer)
            case .authenticated:
                if sasl.accepts(proof: answer) { return }
                throw WordFailure.login("has not proven its identity in the SASL login" + origin)
            case .ignored:
                if sasl.isOptional { return }
                throw WordFailure.login(
                    "ignored the SASL login; check the login, and that the server has SASL" + origin
                )
            case .refused:
                sasl.reportRefusal()
                throw WordFailure.login(
                    "refused the SASL login; check the user and its password or ticket" + origin)
            case .busy: throw WordFailure.busy
            }
        }
    }

    private static func saslReply(on connection: WordConnection) async throws(WordFailure) -> (
        SASLWord.Status, [UInt8]
    ) {
        var bytes = ByteBuffer()
        while let more = try await connection.readUnlessEnded() {
            bytes.writeImmutableBuffer(more)
            guard let status = bytes.readableBytesView.first.flatMap(SASLWord.Status.init) else {
                throw .connection(.unreadable)
            }
            if let token = SASLWord.takeToken(from: &bytes, headBytes: 1) { return (status, token) }
        }
        throw .connection(.closed)
    }
}
