import ArgumentParser
import AviaryCommandLine
import AviaryStorage
import AviarySystem
import AviaryWire

struct LogCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "log",
        abstract: "Print the transactions of log files, or check the files.",
        discussion: """
            Reads log.<zxid> files of Aviary or ZooKeeper and never changes them; a server may be \
            running. A directory stands for all logs in it: name a dataLogDir (or dataDir), \
            the version-2 in it, or the zoo.cfg.

            Each transaction is one line: zxid, time (UTC), session, cxid, type, and what it does. \
            The operations of a multi follow, indented. An error, or a multi that is refused, took \
            a zxid and changed nothing.

            With --json there is one object a line with file, offset, zxid, time, \
            timeMilliseconds, session, cxid, type, digest if the log has one, and as the type has \
            them path, dataLength, base64 (with --data), version, acl, ephemeral, \
            parentCversion, ttlMilliseconds, timeoutMilliseconds, ephemerals, error, refused, \
            operations. With --verify --json there is one object a file: directory, file, size, \
            contentEnd, transactions, firstZxid, lastZxid, firstTime, lastTime and findings \
            (kind, offset, message, consequence).

            --verify reports these findings:
              damaged   a checksum, a length or an end mark is wrong
              torn      the last entry is incomplete, and was never acknowledged
              unmarked  the last entry lacks only its end mark
              empty     the file was created and never written
              gap       transactions are missing before an entry
              order     an entry's zxid is not higher than the previous one
              misnamed  the file name differs from the first entry's zxid

            A torn end of the log that a server is writing may be gone a moment later.

            Examples:
              aviary log /var/lib/aviary
                  Everything that is still in the logs.
              aviary log /var/lib/aviary --path /app --since 2026-11-21T04:00
                  Who changed /app, or what is below it, since then.
              aviary log /var/lib/aviary --follow --json | jq .path
                  Each path as it is written to.
              aviary log --verify /var/lib/aviary
                  Check the files for corruption.

            \(ToolExit.help)
            """)

    @Argument(help: "Log files, directories of them, or a zoo.cfg.", completion: .file())
    var files: [String]

    @Option(
        help: ArgumentHelp(
            "Only what touches this path or one below it.",
            discussion: "A name has to match as a whole: /app is not /apple.", valueName: "path"),
        transform: PathArgument.init)
    var path: PathArgument?

    @Option(help: ArgumentHelp("Only this session, as in 0x1000027d5630000.", valueName: "id"))
    var session: IDArgument?

    @Option(help: ArgumentHelp("The first zxid, as in 0x100000024.", valueName: "zxid"))
    var fromZxid: IDArgument?

    @Option(help: ArgumentHelp("The last zxid.", valueName: "zxid"))
    var toZxid: IDArgument?

    @Option(
        help: ArgumentHelp(
            "Not before, \(TimeArgument.help).", valueName: "time"))
    var since: TimeArgument?

    @Option(help: ArgumentHelp("Not after.", valueName: "time"))
    var until: TimeArgument?

    @Flag(help: "Print the nodes' data too.")
    var data = false

    @Flag(name: .shortAndLong, help: "Print new transactions until interrupted.")
    var follow = false

    @Flag(help: "Check the files for corruption instead of printing them.")
    var verify = false

    @Flag(help: "One JSON object a line.")
    var json = false

    func validate() throws {
        if follow && files.count != 1 {
            throw ValidationError("--follow takes one directory or file.")
        }
        let hasFilter =
            path != nil || session != nil || fromZxid != nil || toZxid != nil || since != nil
            || until != nil
        if verify && (follow || data || hasFilter) {
            throw ValidationError("--verify checks whole files, and allows only --json.")
        }
    }

    func run() throws {
        let output = Output()
        let progress = Progress()
        defer { progress.finish() }
        session?.mentionRadix("--session")
        fromZxid?.mentionRadix("--from-zxid")
        toZxid?.mentionRadix("--to-zxid")
        since?.mentionZone("--since")
        until?.mentionZone("--until")
        var findings = 0
        do throws(StorageError) {
            for group in try groups() {
                let files = try Place.open(group.directory, progress)
                try checkNames(group, files)
                if verify {
                    let check = LogVerification(output: output, isJSON: json)
                    findings += try check.run(files, names: group.names)
                } else {
                    try print(group, files, output, progress)
                }
            }
        } catch {
            output.flush()
            progress.finish()
            throw ToolExit.because(error)
        }
        try output.finish()
        if findings > 0 { throw ToolExit.found }
    }

    // MARK: Files

    /// The logs to read in one directory.
    private struct Group {
        let directory: String
        /// The files to read; nil means all logs.
        var names: [String]?
    }

    private func groups() throws(StorageError) -> [Group] {
        var groups: [Group] = []
        for file in files {
            let place = try Place(
                Place.isConfiguration(file) ? ServerDirectories(file, logDir: nil).logs() : file)
            let index = groups.firstIndex { $0.directory == place.directory }
            if let index, let name = place.file {
                groups[index].names?.append(name)
            } else if let index {
                groups[index].names = nil
            } else {
                let names = place.file.map { [$0] }
                groups.append(Group(directory: place.directory, names: names))
            }
        }
        return groups
    }

    private func checkNames(
        _ group: Group, _ files: borrowing ServerFiles
    ) throws(StorageError) {
        let known = try LogFile.names(in: files)
        for name in group.names ?? [] where !LogFile.isLog(name) {
            throw StorageError(
                .failed,
                "\(files.directory)/\(name) lacks a log's name (log. and a hexadecimal zxid)")
        }
        if group.names == nil && known.isEmpty && !follow {
            throw StorageError(.failed, "there is no log in \(files.directory)")
        }
    }

    // MARK: Printing

    private var filter: LogFilter {
        var filter = LogFilter()
        filter.path = path?.path
        filter.session = session?.session
        filter.firstZxid = fromZxid?.zxid
        filter.lastZxid = toZxid?.zxid
        filter.since = since?.milliseconds
        filter.until = until?.milliseconds
        return filter
    }

    private func print(
        _ group: Group, _ files: borrowing ServerFiles, _ output: Output, _ progress: Progress
    ) throws(StorageError) {
        var cursor = try LogCursor(
            files, names: group.names, from: fromZxid?.zxid ?? .zero, following: follow)
        let filter = filter
        let printer = LogPrinter(output: output, isJSON: json, withData: data)
        while true {
            try printAll(&cursor, files, filter, printer)
            if !follow { break }
            output.flush()
            progress.finish()
            repeat { Clock.sleep(milliseconds: 100) } while try !cursor.refresh(files)
        }
        output.flush()
        progress.finish()
        for end in cursor.ends {
            writeToStandardError(
                "aviary: \(files.directory)/\(end.file) has an incomplete or corrupt end; --verify says "
                    + "more\n")
        }
    }

    private func printAll(
        _ cursor: inout LogCursor, _ files: borrowing ServerFiles, _ filter: LogFilter,
        _ printer: LogPrinter
    ) throws(StorageError) {
        var looks = 0
        while true {
            do throws(StorageError) {
                while let record = try cursor.next(files) {
                    if filter.matches(record.entry) { printer.print(record) }
                }
                return
            } catch {
                // Retry, because a log that is being written can briefly look corrupt: a page may
                // become visible before the previous one.
                guard follow, error.code == .corrupt, looks < 10 else { throw error }
                looks += 1
                Clock.sleep(milliseconds: 100)
                _ = try cursor.refresh(files)
            }
        }
    }
}
