package import AviaryWire
import FoundationEssentials

/// Base64 as in RFC 4648, section 4, with padding.
package enum Base64 {
    package static func encode(_ bytes: [UInt8]) -> ByteString {
        ByteString(Array(Data(bytes).base64EncodedString().utf8))
    }

    /// Decodes the text; nil if it is not valid, padded base64.
    package static func decode(_ text: String) -> [UInt8]? {
        // Foundation accepts surplus padding, and digits after it: it reads `====` and `AA=A` as data.
        let padding = text.utf8.drop { $0 != UInt8(ascii: "=") }
        guard text.utf8.count.isMultiple(of: 4), "==".utf8.starts(with: padding) else { return nil }
        return Data(base64Encoded: text).map { Array($0) }
    }
}

extension StringProtocol {
    /// The text with escapes such as `%5B` decoded. A malformed escape stays as it is.
    ///
    /// `URL` and `URLComponents` decode no escape at all beside a character that should have been
    /// escaped, as in `name[]=a%20b`, which browsers send, or `file:/é%20x`.
    package var percentDecoded: String {
        var bytes: [UInt8] = []
        var rest = Array(utf8)[...]
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "%"), rest.count >= 2,
                let escaped = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16)
            {
                bytes.append(escaped)
                rest.removeFirst(2)
            } else {
                bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}
