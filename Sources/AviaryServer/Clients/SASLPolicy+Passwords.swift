import AviaryCore
import AviaryDigests
import AviaryWire

extension SASLPolicy {
    /// Checks a plaintext password, such as a browser sends. Nil if the user is unknown.
    ///
    /// The check runs a full DIGEST-MD5 exchange, so that passwords are compared in one place only.
    package func isCorrect(user: String, password: String) -> Bool? {
        guard var server = begin?(), case .challenge(let challenge) = server.step([]) else {
            return nil
        }
        var client = DigestMD5Client(
            user: user, password: password,
            clientNonce: String(decoding: Self.makeNonce(), as: UTF8.self))
        guard case .answer(let answer) = client.step(challenge) else { return nil }
        let step = server.step(answer)
        return server.checkedUser == nil ? nil : step != .refused
    }
}
