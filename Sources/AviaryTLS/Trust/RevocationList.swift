import CCertificates
import SwiftASN1

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Revoked certificates (RFC 5280, section 5), from a file with one or more lists, in PEM or DER.
struct RevocationList: Sendable {
    /// BoringSSL locks the only thing that it changes, the order of the entries.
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
    /// Of the lists in DER.
    private(set) var byteCount = 0
    /// What an administrator should know. The lists count all the same.
    private(set) var notices: [String] = []

    /// - Parameter issuers: the trusted certificates.
    init(_ path: String, issuers: [TLSCertificate]) throws(TLSFileError) {
        try self.init(try FileBytes.read(path), path, issuers: issuers)
    }

    /// The list of an intermediate CA that only peers have cannot be verified. It can only keep someone out, so it
    /// is taken on the operator's word.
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
                    "\(path) should have been replaced by \(list.nextUpdate.day); it counts all the same"
                )
            }
            lists.append(list)
            byteCount += der.count
        }
    }

    func contains(_ certificate: TLSCertificate) -> Bool {
        lists.contains { unsafe aviary_crl_contains($0.handle, certificate.handle) }
    }
}
