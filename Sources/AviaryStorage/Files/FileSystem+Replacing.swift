import AviaryWire

extension FileSystem where Self: ~Copyable {
    /// Atomically replaces a small text file, and returns when the change is durable.
    ///
    /// - Parameter prepare: called with the new file while it is empty and has its temporary name.
    package mutating func replace(
        _ name: String, with text: String,
        prepare: (inout Self, String) throws(StorageError) -> Void = { _, _ in }
    ) throws(StorageError) {
        let bytes = Array(text.utf8)
        let unfinished = FileNames.beingReplaced(name)
        try create(unfinished)
        try prepare(&self, unfinished)
        try write(bytes.raw, to: unfinished, at: 0)
        try sync(unfinished)
        try close(unfinished)
        try rename(unfinished, to: name)
        try syncDirectory()
    }

    package func contains(_ name: String) throws(StorageError) -> Bool {
        try list().contains { $0.name == name }
    }

    /// Reads at most `limit` bytes of a small file; nil if the file does not exist.
    func text(of name: String, limit: Int) throws(StorageError) -> String? {
        guard let entry = try list().first(where: { $0.name == name }) else { return nil }
        return String(decoding: try read(name, at: 0, count: min(entry.size, limit)), as: UTF8.self)
    }

    /// Removes the named files that exist, and returns when the removal is durable.
    package mutating func removeDurably(_ names: [String]) throws(StorageError) {
        let present = try list().map(\.name).filter(names.contains).sorted()
        for name in present { try remove(name) }
        if !present.isEmpty { try syncDirectory() }
    }
}
