import AviaryWire

extension FileSystem where Self: ~Copyable {
    /// Writes a small file of text anew. Returns when that would outlive a crash; until then there is what
    /// was there before.
    ///
    /// - Parameter prepare: gets the new file while it is empty and has another name.
    package mutating func replace(
        _ name: String, with text: String,
        prepare: (inout Self, String) throws(StorageError) -> Void = { _, _ in }
    ) throws(StorageError) {
        let bytes = Array(text.utf8)
        let unfinished = Self.unfinishedName(of: name)
        try create(unfinished)
        try prepare(&self, unfinished)
        try write(bytes.raw, to: unfinished, at: 0)
        try sync(unfinished)
        try close(unfinished)
        try rename(unfinished, to: name)
        try syncDirectory()
    }

    /// What a crash may leave behind.
    static func unfinishedName(of name: String) -> String { name + ".new" }
}
