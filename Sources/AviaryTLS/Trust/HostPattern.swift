import CCertificates
import NIOCore
import SwiftASN1

/// A DNS name or IP address in a certificate.
enum HostPattern: CustomStringConvertible {
    case address([UInt8])
    /// The first label may have a wildcard, as in `*.example.com` or `zk*.example.com` (RFC 6125, 6.4.3).
    case name(String)

    /// Parses a DNS name or IP address. Returns nil for other kinds of GeneralName.
    init?(generalName node: ASN1Node) {
        if node.isTagged(2) {
            self = .name(String(decoding: node.value, as: UTF8.self))
        } else if node.isTagged(7) {
            self = .address(Array(node.value))
        } else {
            return nil
        }
    }

    var isName: Bool { if case .name = self { true } else { false } }

    var description: String {
        switch self {
        case .address(let bytes):
            (try? SocketAddress(packedIPAddress: ByteBuffer(bytes: bytes), port: 0))?.ipAddress
                ?? "a malformed address"
        case .name(let name): IPText.bytes(of: name) == nil ? name : "the DNS name \(name)"
        }
    }

    func matches(_ host: String) -> Bool {
        switch self {
        case .address(let bytes): return IPText.bytes(of: host) == bytes
        case .name(let name):
            let (pattern, labels) = (Self.labels(name), Self.labels(host))
            guard IPText.bytes(of: host) == nil, pattern.dropFirst() == labels.dropFirst() else {
                return false
            }
            let parts = pattern[0].split(separator: "*", omittingEmptySubsequences: false)
            guard parts.count == 2, pattern.count > 1 else { return pattern[0] == labels[0] }
            return !labels[0].isEmpty && labels[0].hasPrefix(parts[0])
                && labels[0].dropFirst(parts[0].count).hasSuffix(parts[1])
        }
    }

    /// - Parameter subtree: a name constraint's subtree: a domain, or an address followed by its
    ///   mask.
    func isWithin(_ subtree: HostPattern) -> Bool {
        switch (self, subtree) {
        case (.address(let bytes), .address(let range)):
            return range.count == 2 * bytes.count
                && bytes.indices.allSatisfy {
                    (bytes[$0] ^ range[$0]) & range[bytes.count + $0] == 0
                }
        case (.name(let name), .name(let domain)):
            let (own, wanted) = (Self.labels(name), Self.labels(domain))
            // A leading period excludes the domain itself.
            return own.count >= wanted.count
                && own.reversed().starts(with: wanted.drop(while: \.isEmpty).reversed())
        case (.address, .name), (.name, .address): return false
        }
    }

    /// The name's labels; never empty.
    private static func labels(_ name: String) -> [Substring] {
        name.lowercased().dropLast(name.hasSuffix(".") ? 1 : 0)
            .split(separator: ".", omittingEmptySubsequences: false)
    }
}

extension TLSCertificate {
    var alternativeHosts: [HostPattern] {
        ((try? DER.parse(self[AVIARY_ALTERNATIVE_NAMES]))?.children ?? []).compactMap(
            HostPattern.init)
    }

    /// The hosts that the certificate is valid for. As in Java, the common name is used if there is
    /// no DNS name.
    var hostPatterns: [HostPattern] {
        let hosts = alternativeHosts
        guard !hosts.contains(where: \.isName), let name = JavaName.commonName(ofDER: subject),
            !name.contains(" ")
        else { return hosts }
        guard let address = IPText.bytes(of: name) else { return hosts + [.name(name)] }
        return hosts.isEmpty ? [.address(address)] : hosts
    }

    /// The host patterns as text, for messages.
    var hosts: [String] { hostPatterns.map(\.description) }

    func isFor(oneOf names: [String]) -> Bool {
        hostPatterns.contains { names.contains(where: $0.matches) }
    }

    /// Returns a host that this CA's name constraints exclude, if any. Checked here because
    /// BoringSSL applies name constraints neither to IP addresses nor to common names.
    func forbiddenHost(among hosts: @autoclosure () -> [HostPattern]) -> HostPattern? {
        let encoded = self[AVIARY_NAME_CONSTRAINTS]
        if encoded.isEmpty { return nil }
        guard let lists = try? DER.parse(encoded).children else { return hosts().first }
        func subtrees(_ tag: UInt) -> [HostPattern] {
            lists.filter { $0.isTagged(tag) }.flatMap(\.children)
                .compactMap { $0.children.first.flatMap(HostPattern.init) }
        }
        let (permitted, excluded) = (subtrees(0), subtrees(1))
        return hosts().first { host in
            excluded.contains { host.isWithin($0) || host.matches($0.description) }
                || permitted.contains { $0.isName == host.isName }
                    && !permitted.contains(where: host.isWithin)
        }
    }
}
