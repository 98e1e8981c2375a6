import AviaryCore
import AviaryWire
import NIOCore

/// One of Aviary's own words that takes arguments: the word, a space, a JSON object and a newline.
struct WordRequest {
    static let maximumBytes = 16 << 10

    let arguments: [UInt8]
    let channel: any Channel
    /// The name in the client's verified certificate.
    let certificate: ByteString?

    /// - Parameter rest: the bytes after the word.
    /// - Returns: nil if the line is incomplete.
    init?(_ rest: ByteBufferView, on channel: any Channel, certificate: ByteString?) {
        let line = rest.prefix(Self.maximumBytes).prefix { $0 != UInt8(ascii: "\n") }
        let hasArguments = rest.first == UInt8(ascii: " ")
        if hasArguments, line.count == rest.count { return nil }
        arguments = hasArguments ? Array(line) : Array("{}".utf8)
        self.channel = channel
        self.certificate = certificate
    }

    /// Identifies the requester by its address, its certificate and a login.
    ///
    /// - Parameter auth: as in `digest:super:secret`.
    /// - Returns: nil if the login is refused or throttled.
    func caller(auth: String?, _ monitor: Monitor) -> Caller? {
        let remote = RemoteAddress(channel.remoteAddress)
        var own = [Identity(scheme: "ip", id: remote.host)]
        if let certificate { own += monitor.read { $0.identities(ofCertificate: certificate) } }
        guard let auth else { return Caller(remote: remote, identities: own) }
        let parts = auth.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 1).map { Array($0) }
        guard parts.count == 2 else { return nil }
        let scheme = ByteString(parts[0])
        let added = monitor.read {
            $0.identities(scheme: scheme, auth: parts[1], from: remote, own: own)
        }
        guard monitor.admit(added, scheme: scheme, from: remote), let added else { return nil }
        return Caller(remote: remote, identities: own + added)
    }
}
