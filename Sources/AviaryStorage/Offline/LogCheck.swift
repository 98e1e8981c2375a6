package import AviaryWire

/// The contents and defects of one transaction log.
package struct LogCheck: Hashable, Sendable {
    package struct Finding: Hashable, Sendable {
        package enum Kind: String, Hashable, Sendable {
            /// The bytes are corrupt.
            case damaged
            /// The last entry was only partially written.
            case torn
            /// The last entry is complete except for its end mark.
            case unmarked
            /// The file has no header.
            case empty
            /// Transactions are missing before an entry.
            case gap
            /// An entry's zxid is not above the one before it.
            case order
            /// The zxid in the file name differs from the first entry's.
            case misnamed
        }

        package let kind: Kind
        /// The byte offset of the problem in the file.
        package let offset: Int
        /// A description of the problem.
        package let message: String
        /// The effect of the problem on server startup.
        package let consequence: String
    }

    package let file: String
    /// The file's size in bytes.
    package let size: Int
    /// The number of transactions.
    package private(set) var count = 0
    package private(set) var first: TxnHeader?
    package private(set) var last: TxnHeader?
    /// The end of the last complete entry; in a healthy log only zeros follow.
    package private(set) var contentEnd = 0
    package private(set) var findings: [Finding] = []

    /// Checks each log, and that it continues where the previous one ends.
    ///
    /// - Parameters:
    ///   - names: the files to check; nil means all logs.
    ///   - body: called with each log in order, as soon as it was read.
    package static func checkLogs<Files: FileSystem & ~Copyable>(
        in files: borrowing Files, names: [String]? = nil, _ body: (LogCheck) -> Void
    ) throws(StorageError) {
        let entries = try files.list()
        try checkLogs(LogFile.sorted(entries), in: files, names: names, body)
        for number in Set((names ?? []).compactMap { ReplacedFiles.parse($0)?.number }).sorted() {
            let replaced = entries.filter { ReplacedFiles.parse($0.name)?.number == number }
                .compactMap { LogFile(replaced: $0) }.sorted { $0.zxid < $1.zxid }
            try checkLogs(replaced, in: files, names: names, body)
        }
    }

    private static func checkLogs<Files: FileSystem & ~Copyable>(
        _ logs: [LogFile], in files: borrowing Files, names: [String]?, _ body: (LogCheck) -> Void
    ) throws(StorageError) {
        /// The last zxid before the next entry; nil if that is not known.
        var previous: Zxid?
        for log in logs {
            if let names, !names.contains(log.name) {
                previous = nil
                continue
            }
            var check = LogCheck(file: log.name, size: log.size)
            try check.read(log, after: previous, isLast: log == logs.last, files)
            previous = check.endsUnknown ? nil : check.last?.zxid ?? previous
            body(check)
        }
    }

    private init(file: String, size: Int) {
        self.file = file
        self.size = size
    }

    /// Whether entries may have been lost after the last readable entry.
    private var endsUnknown: Bool { findings.contains { $0.kind == .damaged || $0.kind == .empty } }

    private mutating func read<Files: FileSystem & ~Copyable>(
        _ log: LogFile, after previous: Zxid?, isLast: Bool, _ files: borrowing Files
    ) throws(StorageError) {
        var reader = LogReader(log)
        var previous = previous
        do throws(StorageError) {
            let repair = try reader.readAll(files) { entry, offset, _ throws(StorageError) in
                take(entry.header, at: offset, of: log, after: previous)
                previous = max(entry.header.zxid, previous ?? entry.header.zxid)
                return true
            }
            contentEnd = repair?.offset ?? size
            if let repair { note(repair, isLast: isLast, in: files.directory) }
        } catch {
            if error.code != .corrupt { throw error }
            contentEnd = error.offset ?? reader.offset
            let context = TornBatch.Context(currentEpoch: 0, preallocates: false)
            if isLast, contentEnd > 0,
                try TornBatch.begins(
                    at: contentEnd, of: log, after: previous ?? .zero, context, in: files)
            {
                return add(
                    .damaged, at: contentEnd, error.finding,
                    "a member may truncate this as a torn batch; `aviary data verify ZOO_CFG` shows what a start would do"
                )
            }
            add(
                .damaged, at: contentEnd, error.message,
                "a start that needs this log is refused")
        }
    }

    private mutating func take(
        _ header: TxnHeader, at offset: Int, of log: LogFile, after previous: Zxid?
    ) {
        if first == nil {
            first = header
            if header.zxid != log.zxid {
                add(
                    .misnamed, at: offset,
                    "the first entry is \(header.zxid), the name says \(log.zxid)",
                    "startup may skip it as an old log")
            }
        }
        count += 1
        last = header
        guard let previous else { return }
        let expected = header.zxid.successor(of: previous)
        if header.zxid <= previous {
            add(
                .order, at: offset, "\(header.zxid) is out of order after \(previous)",
                "startup skips it")
        } else if header.zxid != expected {
            add(
                .gap, at: offset,
                "found \(header.zxid) where \(expected) should follow \(previous)",
                "startup fails if it needs the missing transactions")
        }
    }

    private mutating func note(_ repair: LogRepair, isLast: Bool, in directory: String) {
        let refusal = isLast ? nil : repair.refusal(in: directory)
        let consequence =
            refusal.map { _ in "a start that needs this log is refused, because others follow it" }
            ?? (isLast ? repair.order : "startup continues with the next log")
        switch repair.action {
        case .shorten: return
        case .cut: add(.torn, at: repair.offset, "the last entry is torn", consequence)
        case .mark: add(.unmarked, at: repair.offset, "the last end mark is missing", consequence)
        case .remove: add(.empty, at: repair.offset, "the file has no header", consequence)
        }
    }

    private mutating func add(
        _ kind: Finding.Kind, at offset: Int, _ message: String, _ consequence: String
    ) {
        findings.append(
            Finding(kind: kind, offset: offset, message: message, consequence: consequence))
    }
}

extension LogRepair {
    /// A description of how startup performs this repair.
    package var order: String {
        switch action {
        case .remove: "startup removes \(log.name), which holds no transaction"
        case .cut:
            "startup truncates a torn entry from \(log.name) at offset "
                + "\(offset), and keeps it as \(FileNames.torn(log.name, at: offset))"
        case .mark: "startup writes the end mark of the last entry of \(log.name)"
        case .shorten:
            "a start gives back \(log.size - offset) bytes that were reserved behind \(log.name)"
        }
    }
}
