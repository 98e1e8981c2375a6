import AviaryWire

/// The client side of SASL DIGEST-MD5 (RFC 2831), as ZooKeeper servers expect it: the server sends
/// a challenge, and then the client and the server each prove that they know the password.
package struct DigestMD5Client: Sendable {
    package enum Step: Hashable, Sendable {
        case answer([UInt8])
        case done
        case refused
    }

    private enum State: Hashable, Sendable {
        case waitingForChallenge
        case waitingForProof([UInt8])
    }

    private let user: String
    private let password: String
    private let clientNonce: String
    private let digestURI: String
    private let namesAuthorization: Bool
    private var state = State.waitingForChallenge

    /// - Parameters:
    ///   - clientNonce: must be unique, and contain no characters that need quoting.
    ///   - namesAuthorization: whether to send the user as the authorization id, as Java quorum
    ///     peers do.
    package init(
        user: String, password: String, clientNonce: String,
        digestURI: String = "zookeeper/zk-sasl-md5", namesAuthorization: Bool = false
    ) {
        self.digestURI = digestURI
        self.namesAuthorization = namesAuthorization
        self.user = user
        self.password = password
        self.clientNonce = clientNonce
    }

    package mutating func step(_ token: [UInt8]) -> Step {
        switch state {
        case .waitingForChallenge: return answer(token)
        case .waitingForProof(let expected):
            let isRight = SASLDirectives.read(token)?["rspauth"] == expected
            return isRight ? .done : .refused
        }
    }

    private mutating func answer(_ challenge: [UInt8]) -> Step {
        guard let values = SASLDirectives.read(challenge), let nonce = values["nonce"] else {
            return .refused
        }
        let realm = values["realm"] ?? []
        let proof = DigestMD5Proof(
            user: Array(user.utf8), password: Array(password.utf8), realm: realm, nonce: nonce,
            clientNonce: Array(clientNonce.utf8),
            authorizationID: namesAuthorization ? Array(user.utf8) : nil, uri: digestURI)
        state = .waitingForProof(proof.ofServer)
        var text: [UInt8] = []
        func add(_ name: String, _ value: some Sequence<UInt8>) {
            text += Array("\(text.isEmpty ? "" : ",")\(name)=\"".utf8)
            for byte in value {
                let needsEscape = byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "\\")
                if needsEscape { text.append(UInt8(ascii: "\\")) }
                text.append(byte)
            }
            text.append(UInt8(ascii: "\""))
        }
        text += Array("charset=utf-8".utf8)
        add("username", user.utf8)
        add("realm", realm)
        add("nonce", nonce)
        text += Array(",nc=00000001".utf8)
        add("cnonce", clientNonce.utf8)
        add("digest-uri", digestURI.utf8)
        text += Array(",maxbuf=65536,response=".utf8) + proof.ofClient + Array(",qop=auth".utf8)
        if namesAuthorization { add("authzid", user.utf8) }
        return .answer(text)
    }
}
