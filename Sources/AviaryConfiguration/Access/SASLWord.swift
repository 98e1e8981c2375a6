package import NIOCore

/// The framing of a SASL login before an `OwnWord`. It needs no session, and so no quorum and no disk.
///
/// The client sends `sasl` and a token, and the server a status byte and a token, until the status is not
/// `challenge`. Each token follows its length in two bytes.
package enum SASLWord {
    package static let word = "sasl"

    package enum Status: UInt8, Sendable {
        case challenge, authenticated, refused
        /// The caller may continue without a login: the server has no SASL, or tolerates a failure.
        case ignored
        /// The token was not checked, or its result is withheld. The caller may try again.
        case busy
    }

    package static func request(_ token: [UInt8]) -> ByteBuffer { frame(Array(word.utf8), token) }

    package static func reply(_ status: Status, _ token: [UInt8] = []) -> ByteBuffer {
        frame([status.rawValue], token)
    }

    /// Consumes a request or a reply. Returns nil, and consumes nothing, if it is incomplete.
    ///
    /// - Parameter headBytes: the size of the word or the status.
    package static func takeToken(from bytes: inout ByteBuffer, headBytes: Int) -> [UInt8]? {
        guard let count = bytes.getInteger(at: bytes.readerIndex + headBytes, as: UInt16.self),
            let frame = bytes.readBytes(length: headBytes + 2 + Int(count))
        else { return nil }
        return Array(frame.suffix(Int(count)))
    }

    /// Kerberos tokens stay below 64 KiB. A longer one is cut, and then refused as invalid.
    private static func frame(_ head: [UInt8], _ token: [UInt8]) -> ByteBuffer {
        var bytes = ByteBuffer(bytes: head)
        bytes.writeInteger(UInt16(clamping: token.count))
        bytes.writeBytes(token.prefix(Int(UInt16.max)))
        return bytes
    }
}
