/// Checks whether TLS files can be loaded.
package enum TLSFiles {
    /// - Returns: why the file cannot be used; nil if it can.
    @discardableResult
    package static func read(_ file: StoreFile, asTrustStore: Bool) -> TLSFileError? {
        do throws(TLSFileError) {
            if asTrustStore { _ = try TrustStore(file) } else { _ = try KeyStore(file) }
            return nil
        } catch {
            return error
        }
    }

    /// Checks a file of revocation lists, without verifying their signatures.
    @discardableResult
    package static func readRevocations(_ bytes: [UInt8]) -> TLSFileError? {
        do throws(TLSFileError) {
            _ = try RevocationList(bytes, "input", issuers: [])
            return nil
        } catch {
            return error
        }
    }
}
