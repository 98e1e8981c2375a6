import AviaryCore
import AviaryDigests
import AviaryWire

extension SASLPolicy {
    /// Checks a password that is given as it is, as by a browser. Nil: there is no such user.
    ///
    /// It goes the way of a client's, so that one place compares passwords.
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
