import AviaryCore
import AviaryStorage
import AviaryWire

/// A directory that loses unsynced changes in a crash. Each file, and the directory's entries, keep
/// a random prefix of their changes since the last sync, and a write may be torn at any byte.
final class SimulatedDisk {
    private enum Change {
        case write([UInt8], at: Int)
        case resize(Int)
    }

    private struct Inode {
        var bytes: [UInt8] = []
        var durable: [UInt8] = []
        var changes: [Change] = []
        /// An fsync failed, so `bytes` may never be fully persisted to `durable`.
        var hasLost = false
    }

    /// A directory entry: a file name and its inode.
    private struct Name {
        let text: String
        let inode: Int
    }

    let directory: String
    private var inodes: [Inode] = []
    /// Sorted, so that a listing is the same in each run.
    private var names: [Name] = []
    private var durableNames: [Name] = []
    /// The directory's entries after each change since the last sync.
    private var nameChanges: [[Name]] = []
    /// Decides which operations fail, and which changes survive a crash.
    var random: SeededRandom
    /// How many operations succeed before the power fails; nil for no limit.
    var operationsLeft: Int?
    /// One in this many operations fails; nil disables such faults.
    var operationsPerFault: Int?
    /// Whether those faults include periods in which no file can grow.
    var fillsUp = false
    private var isFull = false
    /// The total size of the files at which none can grow; nil for no limit.
    var capacityBytes: Int?
    /// Files of another user, which can be read, renamed and removed, but not written.
    var foreign: Set<String> = []
    /// Files on bad sectors.
    var unreadable: Set<String> = []
    /// An injected bug (see `Sabotage`): fsync does nothing.
    var ignoresSyncs = false
    /// Whether a crash keeps any subset of a write's sectors, instead of a prefix of its bytes.
    var reordersSectors = false
    /// Whether the power fails during the next fsync.
    var losesPowerInSync = false

    static let crash = StorageError(.failed, "the simulation pulled the plug")
    static let fault = StorageError(.failed, "the simulation broke the disk")
    private static let full = StorageError(.failed, fault.message, isOutOfSpace: true)

    init(directory: String, seed: UInt64) {
        self.directory = directory
        random = SeededRandom(seed: seed)
    }

    /// The files as a crash at this moment would leave them.
    struct Image {
        var files: [(name: String, bytes: [UInt8])] = []

        static let empty = Image()
    }

    var image: Image {
        Image(files: durableNames.map { ($0.text, inodes[$0.inode].durable) })
    }

    /// The files including unsynced changes, as in the page cache.
    var cachedImage: Image { Image(files: names.map { ($0.text, inodes[$0.inode].bytes) }) }

    /// Replaces the disk's contents.
    func becomes(_ image: Image) {
        inodes = image.files.map { Inode(bytes: $0.bytes, durable: $0.bytes) }
        names = image.files.enumerated().map { Name(text: $1.name, inode: $0) }
        durableNames = names
        nameChanges = []
    }

    /// Kills the process, while its machine stays up. If an fsync has failed, the machine crashes
    /// too, because the lost data would otherwise stay readable in the page cache without ever
    /// being written.
    func losesProcess() {
        operationsLeft = nil
        operationsPerFault = nil
        if names.contains(where: { inodes[$0.inode].hasLost }) { crash() }
    }

    func crash() {
        let kept = random.below(nameChanges.count + 1)
        if kept > 0 { durableNames = nameChanges[kept - 1] }
        names = durableNames
        nameChanges = []
        for name in names { inodes[name.inode] = crashed(inodes[name.inode]) }
        operationsLeft = nil
        operationsPerFault = nil
        isFull = false
    }

    private func crashed(_ inode: Inode) -> Inode {
        if inode.changes.isEmpty && !inode.hasLost { return inode }
        var bytes = inode.durable
        if reordersSectors {
            // A file has one size, so a write cannot lengthen it while an earlier extension is lost.
            var size = bytes.count
            for change in inode.changes.flatMap(Self.sectors) {
                if case .resize(let next) = change { size = next }
                guard random.below(3) > 0 else { continue }
                let before = bytes.count
                Self.apply(change, to: &bytes)
                if before < bytes.count, bytes.count < size { Self.resize(&bytes, size) }
            }
            return Inode(bytes: bytes, durable: bytes)
        }
        let kept = random.below(inode.changes.count + 1)
        for var change in inode.changes.prefix(kept) {
            if case .write(let data, let offset) = change, random.below(3) == 0 {
                change = .write(Array(data.prefix(random.below(data.count + 1))), at: offset)
            }
            Self.apply(change, to: &bytes)
        }
        return Inode(bytes: bytes, durable: bytes)
    }

    private static let sectorBytes = TornBatch.sectorBytes

    private static func sectors(of change: Change) -> [Change] {
        guard case .write(let data, let offset) = change else { return [change] }
        return stride(from: -(offset % sectorBytes), to: data.count, by: sectorBytes).map {
            let part = ($0..<$0 + sectorBytes).clamped(to: data.indices)
            return .write(Array(data[part]), at: offset + part.lowerBound)
        }
    }

    private static func apply(_ change: Change, to bytes: inout [UInt8]) {
        switch change {
        case .write(let data, let offset):
            if bytes.count < offset + data.count { resize(&bytes, offset + data.count) }
            bytes.replaceSubrange(offset..<offset + data.count, with: data)
        case .resize(let size): resize(&bytes, size)
        }
    }

    private static func resize(_ bytes: inout [UInt8], _ size: Int) {
        if bytes.count > size { bytes.removeSubrange(size...) }
        bytes.append(contentsOf: repeatElement(0, count: size - bytes.count))
    }

    private func spend() throws(StorageError) {
        guard let left = operationsLeft else { return }
        if left == 0 { throw Self.crash }
        operationsLeft = left - 1
    }

    /// Randomly decides whether the current operation fails.
    private func hasFault() -> Bool {
        guard let operationsPerFault else { return false }
        if fillsUp, random.below(2 * operationsPerFault) == 0 { isFull.toggle() }
        return random.below(operationsPerFault) == 0
    }

    private func hasSpace(for change: Change, to inode: Int) -> Bool {
        let end =
            switch change {
            case .write(let data, let offset): offset + data.count
            case .resize(let size): size
            }
        if end <= inodes[inode].bytes.count { return true }
        if let capacityBytes, entries.reduce(0, { $0 + $1.size }) >= capacityBytes { return false }
        return !isFull
    }

    private func inode(_ file: String) throws(StorageError) -> Int {
        guard let name = names.first(where: { $0.text == file }) else {
            throw StorageError(.failed, "there is no file \(file)", file: file)
        }
        return name.inode
    }

    private func change(_ file: String, _ change: Change) throws(StorageError) {
        try spend()
        if foreign.contains(file) { throw StorageError(.failed, "\(file) is another user's") }
        let inode = try inode(file)
        var change = change
        let isFaulty = hasFault()
        if isFaulty {
            // Part of a failed write may still reach the file.
            guard case .write(let data, let offset) = change else { throw Self.fault }
            change = .write(Array(data.prefix(random.below(data.count + 1))), at: offset)
        } else if !hasSpace(for: change, to: inode) {
            throw Self.full
        }
        Self.apply(change, to: &inodes[inode].bytes)
        inodes[inode].changes.append(change)
        if isFaulty { throw Self.fault }
    }

    private func changeNames(_ changed: [Name]) throws(StorageError) {
        try spend()
        if hasFault() { throw Self.fault }
        names = changed
        nameChanges.append(changed)
    }

    private func without(_ file: String) -> [Name] { names.filter { $0.text != file } }

    private func with(_ name: Name) -> [Name] {
        var changed = without(name.text)
        let index = changed.firstIndex { $0.text > name.text } ?? changed.count
        changed.insert(name, at: index)
        return changed
    }
}

// MARK: - Operations

extension SimulatedDisk {
    fileprivate var entries: [FileEntry] {
        names.map { FileEntry(name: $0.text, size: inodes[$0.inode].bytes.count) }
    }

    fileprivate func read(
        _ file: String, _ offset: Int, _ count: Int
    ) throws(StorageError) -> [UInt8] {
        if unreadable.contains(file) { throw StorageError(.failed, "\(file) is on a bad sector") }
        return Array(inodes[try inode(file)].bytes.dropFirst(offset).prefix(count))
    }

    fileprivate func write(_ data: [UInt8], _ file: String, _ offset: Int) throws(StorageError) {
        try change(file, .write(data, at: offset))
    }

    fileprivate func resize(
        _ file: String, to size: Int, onlyLonger: Bool
    ) throws(StorageError) {
        let current = inodes[try inode(file)].bytes.count
        try change(file, .resize(onlyLonger ? max(size, current) : size))
    }

    fileprivate func sync(_ file: String) throws(StorageError) {
        if losesPowerInSync { operationsLeft = 0 }
        try spend()
        if ignoresSyncs { return }
        let inode = try inode(file)
        let isFaulty = hasFault()
        if isFaulty {
            // The kernel marks the pages clean, so no later sync writes them.
            inodes[inode].hasLost = true
        } else {
            for change in inodes[inode].changes {
                Self.apply(change, to: &inodes[inode].durable)
            }
        }
        inodes[inode].changes = []
        if isFaulty { throw Self.fault }
    }

    fileprivate func create(_ file: String) throws(StorageError) {
        if names.contains(where: { $0.text == file }) {
            return try resize(file, to: 0, onlyLonger: false)
        }
        inodes.append(Inode())
        try changeNames(with(Name(text: file, inode: inodes.count - 1)))
    }

    fileprivate func rename(_ file: String, to name: String) throws(StorageError) {
        let inode = try inode(file)
        let changed = with(Name(text: name, inode: inode)).filter { $0.text != file }
        try changeNames(changed)
    }

    fileprivate func remove(_ file: String) throws(StorageError) {
        _ = try inode(file)
        try changeNames(without(file))
    }

    fileprivate func syncNames() throws(StorageError) {
        try spend()
        if ignoresSyncs { return }
        if hasFault() { throw Self.fault }
        durableNames = names
        nameChanges = []
    }
}

/// The directory of a `SimulatedDisk`.
struct SimulatedFiles: FileSystem, ~Copyable {
    let disk: SimulatedDisk
    var directory: String { disk.directory }

    func list() throws(StorageError) -> [FileEntry] { disk.entries }

    func read(_ file: String, at offset: Int, count: Int) throws(StorageError) -> [UInt8] {
        try disk.read(file, offset, count)
    }

    mutating func create(_ file: String) throws(StorageError) { try disk.create(file) }

    mutating func write(_ bytes: RawSpan, to file: String, at offset: Int) throws(StorageError) {
        try disk.write([UInt8](copying: bytes), file, offset)
    }

    mutating func extend(_ file: String, to size: Int) throws(StorageError) {
        try disk.resize(file, to: size, onlyLonger: true)
    }

    mutating func truncate(_ file: String, to size: Int) throws(StorageError) {
        try disk.resize(file, to: size, onlyLonger: false)
    }

    mutating func sync(_ file: String) throws(StorageError) { try disk.sync(file) }

    mutating func syncDirectory() throws(StorageError) { try disk.syncNames() }

    mutating func rename(_ file: String, to name: String) throws(StorageError) {
        try disk.rename(file, to: name)
    }

    mutating func remove(_ file: String) throws(StorageError) { try disk.remove(file) }

    mutating func close(_ file: String) throws(StorageError) {}
}
