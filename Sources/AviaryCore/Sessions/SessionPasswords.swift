package import AviaryWire

/// The password that a server gives to a session's client, and those that it accepts for a resume.
///
/// Each is a function of the session's id, so that all members agree without storing any.
package struct SessionPasswords: Sendable {
    /// `sessionSecret.step`. Members at neighbouring steps accept each other's passwords, and so do
    /// members at the first step and members without a secret.
    package enum Step: String, CaseIterable, Sendable {
        /// Issues Apache's passwords, and also accepts keyed ones.
        case accept
        /// Issues keyed passwords, and also accepts Apache's.
        case issue
        /// Issues and accepts only keyed passwords.
        case require
    }

    /// Returns `byteCount` bytes. The driver supplies the keyed hash.
    package typealias Derivation = @Sendable (SessionID) -> [UInt8]

    /// The length that clients expect.
    package static let byteCount = 16

    private let issued: Derivation
    private let accepted: [Derivation]
    let hasSecret: Bool

    /// Apache's passwords, which anyone who knows the id can compute.
    package init() {
        issued = { $0.password }
        accepted = [issued]
        hasSecret = false
    }

    /// - Parameter other: the hash with a second secret, which is only accepted.
    package init(_ step: Step, keyed: @escaping Derivation, other: Derivation? = nil) {
        let apache = SessionPasswords()
        var accepted = [keyed]
        if let other { accepted.append(other) }
        if step != .require { accepted += apache.accepted }

        issued = step == .accept ? apache.issued : keyed
        self.accepted = accepted
        hasSecret = true
    }

    func password(of id: SessionID) -> [UInt8] { issued(id) }

    func accepts(_ password: [UInt8]?, for id: SessionID) -> Bool {
        accepted.contains { $0(id).isEqualInConstantTime(to: password ?? []) }
    }

    /// Whether a password that this server does not accept may come from a member with other keys.
    func mayDifferAmongMembers(for id: SessionID) -> Bool { hasSecret || id.hasSecretMark }
}

extension [UInt8] {
    /// Compares secrets: the time does not show how many bytes agree.
    package func isEqualInConstantTime(to other: [UInt8]) -> Bool {
        count == other.count && zip(self, other).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}
