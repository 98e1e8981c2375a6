import Glibc

/// A file open for writing, whose synced pages are evicted from the page cache.
///
/// The data is read again only at startup, or occasionally by a tool or a lagging member. Without
/// eviction it would fill all free memory, and the kernel would have to allocate a fresh page for
/// every page written.
struct WrittenFile {
    let descriptor: CInt
    private var end = 0
    /// Pages before this offset have been evicted. A multiple of `chunk`.
    private var dropped = 0

    /// Pages are evicted in chunks of this size, staying one chunk behind the end. The kernel may
    /// still hold recently written pages in per-CPU lists, and evicting those pages would make it
    /// drain the lists of every CPU.
    private static let chunk = 1 << 20

    init(_ descriptor: CInt) {
        self.descriptor = descriptor
    }

    mutating func wrote(_ byteCount: Int, at offset: Int) {
        end = offset + byteCount
        dropped = min(dropped, offset / Self.chunk * Self.chunk)
    }

    /// Call after a sync, to evict the pages that are now clean.
    mutating func synced() {
        let limit = (end / Self.chunk - 1) * Self.chunk
        guard limit > dropped else { return }
        // This call is only advisory, and it is harmless if the kernel ignores it, as on tmpfs.
        _ = posix_fadvise(descriptor, off_t(dropped), off_t(limit - dropped), POSIX_FADV_DONTNEED)
        dropped = limit
    }
}
