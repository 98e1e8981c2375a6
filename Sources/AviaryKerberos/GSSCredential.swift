/// Owns a GSS-API credential handle.
final class GSSCredential: Sendable {
    let library: GSSLibrary
    let handle: GSSLibrary.Handle
    private let memoryCache: String?

    /// Acquires the credential. This call blocks.
    ///
    /// - Parameter memoryCache: a ticket cache to create for this credential, and to destroy with it.
    init(
        _ usage: GSSLibrary.Usage, as principal: String?, from store: [String: String],
        memoryCache: String? = nil
    ) throws(KerberosError) {
        let library = try GSSLibrary.shared
        var store = store
        if let memoryCache { store["ccache"] = memoryCache }
        do {
            handle = try library.acquire(usage, as: principal, from: store)
        } catch {
            if let memoryCache { try library.destroy(cache: memoryCache) }
            throw error
        }
        self.library = library
        self.memoryCache = memoryCache
    }

    deinit {
        KerberosThreads.callers.release { [library, handle, memoryCache] in
            library.release(credential: handle)
            // This fails only if krb5.conf has become unreadable, which the next login reports.
            if let memoryCache { try? library.destroy(cache: memoryCache) }
        }
    }
}
