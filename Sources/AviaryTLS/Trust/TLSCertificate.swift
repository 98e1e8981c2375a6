import CCertificates
import SwiftASN1

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// An X.509 certificate as BoringSSL reads it. It is thread-safe, because it is immutable after
/// parsing.
@safe package final class TLSCertificate: @unchecked Sendable {
    package let der: [UInt8]
    let fields: aviary_certificate_fields
    let handle: OpaquePointer

    private static let minimumRSABits = 2048
    /// Longer names are left out of messages, because an unauthenticated peer could otherwise make
    /// this process format very large names.
    private static let maximumShownNameBytes = 1024

    package init?(der: [UInt8]) {
        var fields = aviary_certificate_fields()
        guard let handle = unsafe aviary_certificate_parse(der, der.count, &fields) else {
            return nil
        }
        self.der = der
        self.fields = fields
        unsafe self.handle = handle
    }

    deinit { unsafe aviary_certificate_free(handle) }

    /// A part of the certificate in DER; empty if the part is absent.
    subscript(part: aviary_certificate_part) -> [UInt8] {
        withExtendedLifetime(self) { unsafe [UInt8](aviary_certificate_get(handle, part)) }
    }

    var subject: [UInt8] { self[AVIARY_SUBJECT] }
    var issuer: [UInt8] { self[AVIARY_ISSUER] }
    /// The subject, in the form used in ACLs.
    var name: String { JavaName.text(ofDER: subject) }
    var shownName: String { Self.shown(subject) }
    var shownIssuer: String { Self.shown(issuer) }
    var notValidBefore: Date { Date(timeIntervalSince1970: Double(fields.not_before)) }
    var notValidAfter: Date { Date(timeIntervalSince1970: Double(fields.not_after)) }

    private static func shown(_ name: [UInt8]) -> String {
        guard name.count <= maximumShownNameBytes else { return "(a name of \(name.count) bytes)" }
        let text = JavaName.text(ofDER: name)
        return text.isEmpty ? "without a name" : text
    }

    /// Whether this certificate names the given issuer, by name and key identifier. No signature is
    /// checked.
    func names(issuer: TLSCertificate) -> Bool {
        unsafe aviary_certificate_names_issuer(handle, issuer.handle)
    }

    /// Whether the subject is empty and the certificate lacks the critical subjectAltName extension
    /// that an empty subject requires (RFC 5280, 4.1.2.6).
    var isAnonymous: Bool {
        unsafe subject.count <= 2 && !aviary_certificate_has_critical_names(handle)
    }

    func allows(_ role: TLSRole) -> Bool { problem(as: role) == nil }

    // MARK: Problems, each continuing a sentence that starts with the certificate's name

    /// Source: EndEntityChecker, Java 17.
    func problem(as role: TLSRole) -> String? {
        let prefix = role == .client ? "is not for clients" : "is not for servers"
        guard role == .client ? fields.is_for_clients : fields.is_for_servers else {
            return "\(prefix), by its extended key usage"
        }
        guard fields.signs || role == .server && fields.enciphers_keys else {
            return "\(prefix): its key usage lacks digitalSignature"
        }
        let type = self[AVIARY_NETSCAPE_TYPE]
        // The usage flags follow the BIT STRING's tag, length and count of unused bits.
        let bits = type.isEmpty ? 0xFF : type.dropFirst(3).first ?? 0
        return bits & (role == .client ? 0x80 : 0x40) == 0 ? "\(prefix), by its nsCertType" : nil
    }

    func problem(at time: Date) -> String? {
        if notValidAfter < time { return "expired on \(notValidAfter.day)" }
        return notValidBefore > time
            ? "is not valid before \(notValidBefore.formatted(.iso8601))" : nil
    }

    /// A problem that disqualifies the certificate at any position in a chain.
    var defect: String? {
        if fields.has_malformed_extension { return "has a malformed extension" }
        if !fields.has_supported_key { return "has a key that is not RSA, ECDSA or Ed25519" }
        guard (1..<Self.minimumRSABits).contains(Int(fields.rsa_bits)) else { return nil }
        return "has an RSA key of \(fields.rsa_bits) bits; the minimum is \(Self.minimumRSABits)"
    }

    /// Why this certificate cannot be an issuer; nil if it can. Version 1 has no basic constraints,
    /// so only a trusted root may be a version 1 certificate (RFC 5280, 6.1.4 (k)).
    func problemAsIssuer(isTrusted: Bool) -> String? {
        if fields.is_version_1 {
            return isTrusted && fields.is_self_issued
                ? nil : "is a version 1 certificate, which cannot be an intermediate CA"
        }
        if !fields.is_ca { return "is not a CA, by its basic constraints" }
        return fields.signs_certificates ? nil : "lacks the key usage keyCertSign"
    }
}

extension TLSCertificate: Hashable {
    package static func == (left: TLSCertificate, right: TLSCertificate) -> Bool {
        left.der == right.der
    }

    /// Hashes only the end of the signature.
    package func hash(into hasher: inout Hasher) { hasher.combine(der.suffix(16)) }
}

extension [UInt8] {
    init(_ bytes: aviary_bytes) {
        unsafe self.init(UnsafeBufferPointer(start: bytes.start, count: bytes.count))
    }
}
