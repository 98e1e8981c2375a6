import AviaryStorage
import AviarySystem

/// The contents of a running server's small files, from which it puts back those that are deleted.
struct StateCopies {
    private let dataDir: String
    private var texts: [StateFile: String] = [:]

    init(dataDir: String) {
        self.dataDir = dataDir
        reload()
    }

    private func directory(of file: StateFile) -> String {
        file.isOutside ? dataDir : "\(dataDir)/\(Recovery.versionDirectory)"
    }

    private func path(of file: StateFile) -> String { "\(directory(of: file))/\(file.name)" }

    /// The files that have a copy, and were deleted or emptied.
    var missing: [StateFile] {
        StateFile.allCases.filter { file in
            guard let text = texts[file] else { return false }

            // The first line of an emptied lineage comes back with the next commit point.
            let minimumSize = file == .lineage ? text.utf8.count : min(1, text.utf8.count)
            let isEmptied = (try? Files.status(of: path(of: file)))?.size ?? .max < minimumSize
            return isEmptied || Files.isAbsent(path(of: file))
        }
    }

    /// Takes the files as they are. Call it after the server has changed or removed some.
    mutating func reload() {
        texts = [:]
        refresh()
    }

    /// Updates the copies of the files that exist. One that has just gone keeps its earlier copy.
    mutating func refresh() {
        for file in StateFile.allCases where file.isPutBack {
            if let text = try? readTextFile(path(of: file)) { texts[file] = text }
        }

        // The server ignores a corrupt list of members, and asks the operator to delete it.
        if texts[.membership] != nil,
            let files = try? PosixFiles(reading: directory(of: .membership)),
            Files.exists(path(of: .membership)), (try? StoredMembership.load(from: files)) == nil
        {
            texts[.membership] = nil
        }
    }

    /// Writes the files in the order in which a server does, so that a crash leaves a state that it knows.
    func putBack(_ lost: [StateFile]) throws(StorageError) {
        let markers = lost.filter { $0.lifetime != .permanent }
        for file in markers + lost.filter({ $0.lifetime == .permanent }).reversed() {
            guard let text = texts[file] else { continue }
            var files = try PosixFiles(directory: directory(of: file))
            try files.replace(file.name, with: text)
        }
    }
}
