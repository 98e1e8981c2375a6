import AviaryStorage
import AviarySystem
import AviaryWire

/// A member's data that a standalone server has used. That server counts on in the member's epoch, so its zxids are
/// those of other transactions in the ensemble. The file `standalone` holds the last zxid before it began.
enum StandaloneInterlude {
    private static let name = "standalone"
    private static let maximumByteCount = 32

    /// To be called before a standalone server writes.
    static func begin(after last: Zxid, in files: inout PosixFiles, _ notes: inout [String])
        throws(StorageError)
    {
        let names = try files.list().map(\.name)
        guard names.contains(EpochFiles.member) else { return }
        if !names.contains(name) { try files.replace(name, with: last.hexadecimal) }
        notes.append(
            "running standalone on the data of an ensemble's member; after any write it can rejoin only without its data"
        )
    }

    /// To be called at a member's start. If something was written meanwhile, its epoch gets another nonce: empty members
    /// still take this history, and the former ensemble no longer mistakes it for its own.
    ///
    /// - Returns: whether the lineage has changed.
    static func end(at last: Zxid, in files: inout PosixFiles) throws(StorageError) -> Bool {
        guard try files.list().contains(where: { $0.name == name }) else { return false }
        let before = String(
            decoding: try files.read(name, at: 0, count: maximumByteCount), as: UTF8.self)
        var hasChanged = false
        if before != last.hexadecimal, var summary = try LineageFile.load(last: last, in: files) {
            let epochs = summary.lineage.epochs.filter { $0.number >= max(1, Int64(last.epoch)) }
            summary.lineage.removeAll(from: Int64(last.epoch))
            for epoch in epochs {
                let nonce = Lineage.Epoch.nonce(.random(in: 1 ... .max), inDoubt: true)
                let base = epoch.number > Int64(last.epoch) ? last : epoch.base
                summary.lineage.append(
                    Lineage.Epoch(number: epoch.number, nonce: nonce, base: base))
            }
            try LineageFile.save(summary, in: &files)
            hasChanged = true
        }
        try forget(in: &files)
        return hasChanged
    }

    /// To be called when a repair has replaced the data.
    static func forget(in files: inout PosixFiles) throws(StorageError) {
        guard try files.list().contains(where: { $0.name == name }) else { return }
        try files.remove(name)
        try files.syncDirectory()
    }
}
