import CCertificates
import SwiftASN1

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Revoked certificates (RFC 5280, section 5), from a file with one or more lists, in PEM or DER.
package struct RevocationList: Sendable {
    /// Thread-safe: BoringSSL's only mutation is sorting the entries, which it does under a lock.
    @safe private final class List: @unchecked Sendable {
        let handle: OpaquePointer
        let nextUpdate: Date

        init?(_ der: [UInt8]) {
            var seconds = Int64.max
            guard let handle = unsafe aviary_crl_parse(der, der.count, &seconds) else { return nil }
            unsafe self.handle = handle
            nextUpdate = Date(timeIntervalSince1970: Double(seconds))
        }

        deinit { unsafe aviary_crl_free(handle) }
    }

    private var lists: [List] = []
    private(set) var entries: Set<Revocation> = []
    /// Entries from earlier lists that are missing from the current lists. They are still enforced.
    private(set) var retained: Set<Revocation> = []
    /// The number of retained entries whose CA is still in use, and which the current lists should
    /// therefore contain.
    private(set) var missingCount = 0
    private var issuerNames: Set<String> = []
    /// The total size of the lists in DER.
    private(set) var byteCount = 0
    /// Notices for the operator. The lists apply regardless.
    private(set) var notices: [String] = []

    /// - Parameter issuers: the trusted certificates.
    package init(_ path: String, issuers: [TLSCertificate]) throws(TLSFileError) {
        try self.init(try FileBytes.read(path), path, issuers: issuers)
    }

    /// A list from an intermediate CA that is not in the trust store cannot be verified. It can
    /// only deny access, so it is accepted unverified.
    init(_ bytes: [UInt8], _ path: String, issuers: [TLSCertificate]) throws(TLSFileError) {
        let blocks = PEMBlock.all(in: bytes).filter { $0.label == "X509 CRL" }
        for der in blocks.isEmpty ? DER.split(bytes) : blocks.map(\.der) {
            guard let list = List(der) else {
                throw TLSFileError(
                    path, "is not a whole certificate revocation list, in PEM or DER")
            }
            let name = JavaName.text(ofDER: unsafe [UInt8](aviary_crl_issuer(list.handle)))
            let named = issuers.filter { unsafe aviary_crl_names_issuer(list.handle, $0.handle) }
            if named.isEmpty {
                notices.append(
                    "\(path) has a revocation list of \(name), which is not in the trust store; its signature "
                        + "is not checked")
            } else if !named.contains(where: {
                unsafe aviary_crl_is_signed_by(list.handle, $0.handle)
            }) {
                throw TLSFileError(
                    path,
                    "is a revocation list of \(name), and no trusted certificate has signed it")
            }
            if list.nextUpdate < Date() {
                notices.append(
                    "\(path) should have been replaced by \(list.nextUpdate.day); it is still enforced"
                )
            }
            lists.append(list)
            entries.formUnion(Revocation.all(in: der, issuer: name))
            issuerNames.insert(name)
            byteCount += der.count
        }
    }

    /// Keeps enforcing earlier entries, so that an outdated copy of a list cannot make a revoked
    /// certificate valid again.
    mutating func retain(_ earlier: Set<Revocation>, _ path: String, issuers: [TLSCertificate]) {
        retained = earlier.subtracting(entries)
        let inUse = issuerNames.union(issuers.map(\.shownName))
        let missing = retained.filter { inUse.contains($0.issuer) }
        missingCount = missing.count
        guard let example = missing.map(\.serial).min() else { return }
        notices.append(
            "\(path) lacks \(missing.count) of the earlier revocations, such as serial \(example); they "
                + "stay in force. Is it an outdated copy?")
    }

    /// - Parameter serial: in hexadecimal, with colons.
    package func hasEntry(serial: String, issuer: String) -> Bool {
        entries.contains { $0.serial == serial && $0.issuer == issuer }
    }

    func contains(_ certificate: TLSCertificate) -> Bool {
        lists.contains { unsafe aviary_crl_contains($0.handle, certificate.handle) }
            || !retained.isEmpty && retained.contains(Revocation(of: certificate))
    }
}
