import AviaryWire

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// One block of a PEM file, from its `BEGIN` to its `END`.
package struct PEMBlock {
    /// The block's type, such as `CERTIFICATE` or `PRIVATE KEY`.
    package let label: String
    /// The block normalized for the libraries, without whitespace added by editors or mail
    /// programs.
    package let text: String

    var bytes: [UInt8] { Array(text.utf8) }

    /// The decoded content; empty if the content is not base64.
    package var der: [UInt8] {
        let content = text.split(separator: "\n").dropFirst().dropLast().joined()
        return Data(base64Encoded: content).map { Array($0) } ?? []
    }

    package var isCertificate: Bool { label == "CERTIFICATE" || label == "X509 CERTIFICATE" }
    package var isPrivateKey: Bool { label.hasSuffix("PRIVATE KEY") }
    /// Whether the block is a PKCS #8 key, plain or encrypted, which is the format that Java reads.
    var isPKCS8: Bool { label == "PRIVATE KEY" || label == "ENCRYPTED PRIVATE KEY" }
    var isEncrypted: Bool {
        label.hasPrefix("ENCRYPTED") || text.contains("Proc-Type: 4,ENCRYPTED")
    }

    /// Builds the normalized text, with a blank line only between the headers and the content.
    private init(_ label: String, _ lines: [Substring]) {
        let headers = lines.prefix { $0.contains(":") }
        let content = lines.dropFirst(headers.count)
        let all =
            ["\(Self.begin)\(label)-----"] + headers.map(String.init)
            + (headers.isEmpty ? [] : [""])
            + content.map(String.init) + ["\(Self.end)\(label)-----", ""]
        self.label = label
        text = all.joined(separator: "\n")
    }

    private static let begin = "-----BEGIN "
    private static let end = "-----END "

    /// Whether the file contains a PEM block, possibly after other text.
    static func begins(in bytes: [UInt8]) -> Bool { text(of: bytes).contains(begin) }

    /// All blocks of a file, in order. Text outside the blocks is ignored. An unterminated block is
    /// returned without content, so that a truncated file is not mistaken for a file with fewer
    /// blocks.
    package static func all(in bytes: [UInt8]) -> [PEMBlock] {
        text(of: bytes).split(separator: begin, omittingEmptySubsequences: false).dropFirst().map {
            part in
            let label = part.prefix { $0 != "-" }
            let rest = part[label.endIndex...].drop { $0 == "-" }
            let content = rest.firstRange(of: end).map { rest[..<$0.lowerBound] } ?? ""
            let lines = content.split(whereSeparator: \.isNewline).map(
                \.withoutSurroundingWhitespace)
            return PEMBlock(String(label), lines.filter { !$0.isEmpty })
        }
    }

    /// Decodes UTF-8, or UTF-16 as some editors save it. Binary data simply yields no blocks.
    static func text(of bytes: [UInt8]) -> String {
        let isUTF16 = bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF])
        if isUTF16 { return String(bytes: bytes, encoding: .utf16) ?? "" }
        return String(decoding: bytes, as: UTF8.self)
    }
}
