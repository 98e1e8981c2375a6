import AviaryWire

/// Copies files, a piece at a time.
enum FileCopy {
    private static let pieceByteCount = 1 << 20

    /// Copies a prefix of a file. Syncs the copy, but not the directory.
    static func copy<Source: FileSystem & ~Copyable, Target: FileSystem & ~Copyable>(
        _ file: String, byteCount: Int, from source: borrowing Source, to target: inout Target
    ) throws(StorageError) {
        try target.create(file)
        var offset = 0
        while offset < byteCount {
            let wanted = min(pieceByteCount, byteCount - offset)
            let piece = try source.read(file, at: offset, count: wanted)
            guard piece.count == wanted else {
                throw StorageError(
                    .failed, "\(source.directory)/\(file) was truncated while it was copied",
                    file: file, offset: offset)
            }
            try target.write(piece.raw, to: file, at: offset)
            offset += wanted
        }
        try target.sync(file)
        try target.close(file)
    }

    /// Copies a range of a log to another file in its directory. Syncs the copy, but not the
    /// directory.
    static func copy<Files: FileSystem & ~Copyable>(
        _ part: Range<Int>, of log: LogFile, to copy: String, startingWith head: [UInt8] = [],
        in files: inout Files
    ) throws(StorageError) {
        var window = FileWindow(name: log.name, size: log.size)
        try files.create(copy)
        try files.write(head.raw, to: copy, at: 0)
        var offset = part.lowerBound
        while offset < part.upperBound, try window.fill(files, from: offset, count: 1) {
            let end = min(window.end, part.upperBound)
            let piece = window.read(offset..<end) { [UInt8](copying: $0) }
            try files.write(piece.raw, to: copy, at: head.count + offset - part.lowerBound)
            offset = end
        }
        try files.sync(copy)
        try files.close(copy)
    }

    /// Copies whichever of a member's epoch and history files exist.
    ///
    /// - Returns: the names of the copied files.
    static func copyEpochs<Source: FileSystem & ~Copyable, Target: FileSystem & ~Copyable>(
        from source: borrowing Source, to target: inout Target
    ) throws(StorageError) -> [String] {
        var copied: [String] = []
        for name in try epochEntries(in: source).map(\.name) {
            // A running server may have replaced the file since the first listing.
            guard let entry = try source.list().first(where: { $0.name == name }) else { continue }
            try copy(name, byteCount: entry.size, from: source, to: &target)
            copied.append(name)
        }
        return copied
    }

    /// The files that `copyEpochs` copies.
    static func epochEntries<Source: FileSystem & ~Copyable>(
        in source: borrowing Source
    ) throws(StorageError) -> [FileEntry] {
        let entries = try source.list()
        return StateFile.names { $0.copying == .verbatim }
            .compactMap { name in entries.first { $0.name == name } }
    }
}
