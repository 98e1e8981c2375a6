import AviaryText
import AviaryWire

/// The subject of a client's certificate from `aviary init`.
///
/// A name's first subject is `CN=app,O=orders`. Removing the tenant blocks that subject for good, so a
/// name that returns gets a random unit, as in `CN=app,OU=5d41402abc4b2a76,O=orders`.
struct ClientSubject: Hashable, CustomStringConvertible {
    let client: String
    let ensemble: String
    private(set) var unit: String?

    /// The name's first subject.
    init(_ client: String, of ensemble: String) {
        self.client = client
        self.ensemble = ensemble
    }

    var description: String { "CN=\(client),\(unit.map { "OU=\($0)," } ?? "")O=\(ensemble)" }
    var identity: Identity { Identity(scheme: "x509", id: ByteString(description)) }

    /// A subject of the same name that nobody has had.
    func successor() -> ClientSubject {
        var next = self
        next.unit = Hexadecimal.secret(byteCount: 8)
        return next
    }

    /// The subject that an identity is, if it is this one or another of the same name.
    func namesake(_ identity: Identity) -> ClientSubject? {
        var other = self
        other.unit = "\(identity.id)".firstMatch(of: /,OU=([0-9a-f]{16}),/).map { String($0.1) }
        return other.identity == identity ? other : nil
    }
}
