import AviaryTLS
import FoundationEssentials
import SwiftASN1
import X509

/// Certificate revocation lists (RFC 5280, section 5), which swift-certificates cannot write.
extension CertificateAuthority {
    private static let label = "X509 CRL"
    private static let ecdsaWithSHA256: ASN1ObjectIdentifier = [1, 2, 840, 10_045, 4, 3, 2]
    private static let listNumber: ASN1ObjectIdentifier = [2, 5, 29, 20]
    /// RFC 5280 encodes times before this year with a two-digit year.
    private static let firstGeneralizedYear = 2050

    /// This CA's revocation list, in PEM. The list expires together with the CA, so it needs no
    /// periodic renewal.
    ///
    /// - Parameters:
    ///   - previous: PEM text with the current lists of any CAs. This CA's entries are kept.
    ///   - certificates: the certificates to revoke; certificates of other CAs are ignored.
    /// - Returns: the previous list itself if there is nothing to add.
    package func revocationList(
        after previous: String, revoking certificates: [IssuedCertificate] = []
    ) throws -> String {
        let own = try ownList(in: previous)
        var entries = own?.entries ?? []
        var serials = Set(
            try entries.compactMap(\.children.first).map { try ArraySlice<UInt8>(derEncoded: $0) })
        let before = entries.count
        for issued in certificates where hasIssued(issued) {
            let serial = issued.certificate.serialNumber.bytes
            guard serials.insert(serial).inserted else { continue }
            var entry = DER.Serializer()
            try entry.appendConstructedNode(identifier: .sequence) {
                try $0.serialize(serial)
                try Self.write(Date(), to: &$0)
            }
            entries.append(try DER.parse(entry.serializedBytes))
        }
        if let own, entries.count == before { return own.text }
        return try signedList(entries)
    }

    private func ownList(in text: String) throws -> (text: String, entries: [ASN1Node])? {
        for block in PEMBlock.all(in: Array(text.utf8)) where block.label == Self.label {
            // The fields are the version, algorithm, issuer, two times, and the entries if there
            // are any.
            let fields = try DER.parse(block.der).children.first?.children ?? []
            guard fields.count > 2,
                try DistinguishedName(derEncoded: fields[2]) == certificate.subject
            else { continue }
            let entries = fields.dropFirst(3).first { $0.identifier == .sequence }
            return (block.text, entries?.children ?? [])
        }
        return nil
    }

    private func signedList(_ entries: [ASN1Node]) throws -> String {
        var content = DER.Serializer()
        try content.appendConstructedNode(identifier: .sequence) { list in
            try list.serialize(1)
            try Self.writeAlgorithm(to: &list)
            try list.serialize(certificate.subject)
            try Self.write(Date().addingTimeInterval(-Self.leeway), to: &list)
            try Self.write(certificate.notValidAfter, to: &list)
            if !entries.isEmpty {
                list.appendConstructedNode(identifier: .sequence) { all in
                    for entry in entries { all.serialize(entry) }
                }
            }
            // The CRL number must increase with each list. It is derived from the entry count,
            // which only grows because entries are never removed.
            try list.serialize(explicitlyTaggedWithTagNumber: 0, tagClass: .contextSpecific) {
                try writeExtensions(number: entries.count + 1, to: &$0)
            }
        }
        let signature = try key.sign(
            bytes: content.serializedBytes, signatureAlgorithm: .ecdsaWithSHA256)
        var signed = DER.Serializer()
        try signed.appendConstructedNode(identifier: .sequence) {
            $0.serializeRawBytes(content.serializedBytes)
            try Self.writeAlgorithm(to: &$0)
            try $0.serialize(ASN1BitString(bytes: signature.rawRepresentation[...]))
        }
        return PEMDocument(type: Self.label, derBytes: signed.serializedBytes).pemString + "\n"
    }

    private func writeExtensions(number: Int, to serializer: inout DER.Serializer) throws {
        var value = DER.Serializer()
        try value.serialize(number)
        let issuer = AuthorityKeyIdentifier(
            keyIdentifier: SubjectKeyIdentifier(hash: key.publicKey).keyIdentifier)
        try serializer.serializeSequenceOf([
            Certificate.Extension(issuer, critical: false),
            Certificate.Extension(
                oid: Self.listNumber, critical: false, value: value.serializedBytes[...]),
        ])
    }

    private static func writeAlgorithm(to serializer: inout DER.Serializer) throws {
        try serializer.serializeSequenceOf([ecdsaWithSHA256])
    }

    private static func write(_ date: Date, to serializer: inout DER.Serializer) throws {
        let text = date.formatted(.iso8601).filter(\.isNumber) + "Z"
        let isLate = Int(text.prefix(4)) ?? 0 >= firstGeneralizedYear
        serializer.appendPrimitiveNode(identifier: isLate ? .generalizedTime : .utcTime) {
            $0.append(contentsOf: text.utf8.dropFirst(isLate ? 0 : 2))
        }
    }
}
