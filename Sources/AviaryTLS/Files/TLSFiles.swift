/// Reads files for those who want to know only whether they can be used.
package enum TLSFiles {
    /// - Returns: why the file cannot be used; nil: it can.
    @discardableResult
    package static func read(_ file: StoreFile, asTrustStore: Bool) -> TLSFileError? {
        do throws(TLSFileError) {
            if asTrustStore { _ = try TrustStore(file) } else { _ = try KeyStore(file) }
            return nil
        } catch {
            return error
        }
    }

    /// The same for a file of revocation lists, whoever has signed them.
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
