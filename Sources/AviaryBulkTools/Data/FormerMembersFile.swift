package import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// Reads and writes the `former-members` file in a `dataDir`; see `FormerMembers`.
package struct FormerMembersFile {
    private let dataDir: String

    var path: String { "\(dataDir)/\(FormerMembers.name)" }

    package init(in dataDir: String) {
        self.dataDir = dataDir
    }

    /// Reads the former members. Returns nil if the file is missing or empty.
    func read() throws(StorageError) -> StoredMembership? {
        guard Files.exists(path) else { return nil }
        return try FormerMembers(in: PosixFiles(reading: dataDir))?.members
    }

    /// The latest membership known to the server that owns these snapshot files.
    ///
    /// A server that starts with the list in `former-members` saves that list in its `membership`
    /// file with a version whose counter is 0. Such a version looks like a static configuration,
    /// and does not override a `zoo.cfg`. In that case this returns the list in `former-members`,
    /// whose version still shows that it came from a reconfiguration.
    func latest(with files: borrowing some FileSystem & ~Copyable) throws(StorageError)
        -> StoredMembership?
    {
        let former = try read()
        guard let stored = try StoredMembership.load(from: files) else { return former }
        let isRepeated =
            stored.latest.version.counter == 0
            && former?.committed.hasSameVotes(as: stored.committed) == true
        return isRepeated ? former : stored
    }

    /// - Parameter members: nil leaves an empty file, which still shows that the server had data.
    func write(_ members: StoredMembership?) throws(StorageError) {
        var files = try PosixFiles(directory: dataDir)
        if let members {
            try members.save(to: &files, named: FormerMembers.name)
        } else {
            try files.replace(FormerMembers.name, with: "")
        }
        try Owner(of: dataDir).take([path])
    }

    /// Empties the file, if it lists members.
    package func forget() throws(StorageError) {
        if try read() != nil { try write(nil) }
    }
}
