import AviaryConfiguration
import AviaryCore
import AviaryWire
import FoundationEssentials
import NIOCore

/// An `OwnWord` with its arguments.
struct WordRequest {
    static let maximumBytes = 16 << 10

    let word: OwnWord
    /// The word after `diag`; otherwise the word itself.
    let innerWord: String
    let channel: any Channel
    /// Nil if the word came alone.
    let arguments: [UInt8]?
    /// The name in the client's verified certificate.
    var certificate: ByteString?
    /// The result of a `SASLPreamble`.
    var saslIdentities: [Identity] = []

    /// - Parameter bytes: begin with the word.
    /// - Returns: nil if the request is incomplete.
    init?(_ word: OwnWord, _ bytes: ByteBuffer, on channel: any Channel) {
        let offset = word == .diagnosis ? 4 : 0
        guard let inner = bytes.getString(at: bytes.readerIndex + offset, length: 4) else {
            return nil
        }
        let rest = bytes.readableBytesView.dropFirst(offset + 4)
        let line = rest.prefix(Self.maximumBytes).prefix { $0 != UInt8(ascii: "\n") }
        let hasArguments = rest.first == UInt8(ascii: " ")
        if hasArguments, line.count == rest.count { return nil }
        self.word = word
        self.channel = channel
        innerWord = inner
        arguments = hasArguments ? Array(line) : nil
    }

    /// Nil if the arguments are malformed.
    func decoded<Query: Decodable>(as type: Query.Type) -> Query? {
        try? JSONDecoder().decode(type, from: Data(arguments ?? Array("{}".utf8)))
    }

    /// Identifies the requester by all its logins.
    func caller(_ monitor: Monitor) throws(AccessRefusal) -> Caller {
        let remote = RemoteAddress(channel.remoteAddress)
        var own = [Identity(scheme: "ip", id: remote.host)]
        if let certificate { own += monitor.read { $0.identities(ofCertificate: certificate) } }
        own += saslIdentities
        let login = decoded(as: WordLogin.self)
        if login?.saslOmitted == true {
            throw AccessRefusal(kind: .busy, message: "the SASL login was interrupted; try again")
        }
        guard let auth = login?.auth else { return Caller(remote: remote, identities: own) }
        let parts = auth.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 1).map { Array($0) }
        guard parts.count == 2,
            let added = try monitor.logIn(
                scheme: ByteString(parts[0]), auth: parts[1], from: remote, own: own)
        else {
            throw AccessRefusal(
                kind: .unauthenticated,
                message: "the login was refused; check that the server has its scheme")
        }
        return Caller(remote: remote, identities: own + added)
    }

    /// The requester, if it may do the word's action.
    ///
    /// - Parameter operation: what a refusal is recorded as in the audit log.
    func authorizedCaller(_ monitor: Monitor, auditing operation: AuditEntry.Operation? = nil)
        throws(AccessRefusal) -> Caller
    {
        guard let action = Action(word: word.rawValue) else {
            preconditionFailure("\(word) has no row in Action")
        }
        let caller = try caller(monitor)
        do {
            try monitor.authorize(action, by: caller)
        } catch {
            if let operation { monitor.audit(operation, by: caller, isSuccess: false) }
            throw error
        }
        return caller
    }
}
