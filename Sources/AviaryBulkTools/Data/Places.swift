import ArgumentParser
package import AviaryCommandLine
import AviaryCore
package import AviaryStorage
package import AviarySystem
import AviaryText
import AviaryWire

/// Read-only access to a server's files.
package typealias ServerFiles = ReadOnlyFiles<PosixFiles>

/// The file or directory that a path on the command line names.
package struct Place: Hashable {
    /// The directory that directly contains the files, as in `/var/lib/aviary/version-2`.
    let directory: String
    /// The file's name; nil if the path names a directory.
    let file: String?

    /// Resolves the path of a file, a dataDir, or a dataDir's `version-2`.
    init(_ path: String) throws(StorageError) {
        let trimmed = path.count > 1 && path.hasSuffix("/") ? String(path.dropLast()) : path
        switch FileKind(trimmed) {
        case .directory:
            let inner = "\(trimmed)/\(Recovery.versionDirectory)"
            directory = FileKind(inner) == .directory ? inner : trimmed
            file = nil
        case .file:
            directory = Files.directory(of: trimmed)
            file = String(trimmed.dropFirst(Files.directoryPrefix(of: trimmed).count))
        case .absent:
            throw StorageError(.failed, "\(path) does not exist, or is not accessible")
        }
    }

    /// Whether a path names a `zoo.cfg`, rather than a log, a snapshot or a directory.
    static func isConfiguration(_ path: String) -> Bool {
        guard FileKind(path) == .file, let name = path.split(separator: "/").last else {
            return false
        }
        return name.hasSuffix(".cfg") || name.hasSuffix(".properties")
    }

    /// Resolves the path of a dataDir or a dataLogDir.
    static func directory(_ path: String) throws(StorageError) -> String {
        let place = try Place(path)
        if place.file != nil { throw StorageError(.failed, "\(path) is not a directory") }
        return place.directory
    }

    func open(_ progress: Progress) throws(StorageError) -> ServerFiles {
        try Self.open(directory, progress)
    }

    package static func open(
        _ directory: String, replacement: Int? = nil, onlyFile: String? = nil, _ progress: Progress
    ) throws(StorageError) -> ServerFiles {
        ReadOnlyFiles(
            try PosixFiles(reading: directory), replacement: replacement, onlyFile: onlyFile
        ) {
            progress.didRead($0)
        }
    }
}

extension Recovery.Settings {
    /// The tools' recovery settings. They always recognize TTL nodes, whether or not the server
    /// enables them.
    package static var tools: Recovery.Settings {
        var settings = Recovery.Settings(hashSeed: .random(in: 1...UInt64.max))
        settings.extendedTypes = true
        return settings
    }
}

// MARK: - Arguments

extension ArgumentHelp {
    static var logDirectory: Self {
        ArgumentHelp("The dataLogDir of zoo.cfg, if it has one.", valueName: "directory")
    }
}

/// A zxid or a session id: a decimal number, a hexadecimal one with `0x` or with letters, or a file's name.
struct IDArgument: ExpressibleByArgument {
    let value: Int64
    /// The argument, if it was read as decimal but would be a different number in hexadecimal.
    private var ambiguousDigits: String?

    init?(argument: String) {
        // Java prints session ids as negative numbers if the server id is above 127.
        if let decimal = Int64(argument) ?? UInt64(argument).map(Int64.init(bitPattern:)) {
            value = decimal
            if !(0...9).contains(decimal) { ambiguousDigits = argument }
            return
        }
        let isMarked = argument.hasPrefix("0x") || argument.hasPrefix("0X")
        let digits = isMarked ? String(argument.dropFirst(2)) : Self.ending(of: argument)
        guard digits.first != "-", digits.first != "+", let bits = UInt64(digits, radix: 16) else {
            return nil
        }
        value = Int64(bitPattern: bits)
    }

    /// The suffix after `log.` or `snapshot.`.
    private static func ending(of text: String) -> String {
        let names = ["log.", "snapshot."]
        return names.first { text.hasPrefix($0) }.map { String(text.dropFirst($0.count)) } ?? text
    }

    /// Reports on standard error that ambiguous digits were read as decimal. They may have been
    /// copied from a file name, where they are hexadecimal.
    func mentionRadix(_ option: String) {
        guard let digits = ambiguousDigits else { return }
        let mayBeHexadecimal = digits.first?.isNumber == true && UInt64(digits, radix: 16) != nil
        writeToStandardError(
            "aviary: \(option) \(digits) is read as decimal, which is "
                + "0x\(String(UInt64(bitPattern: value), radix: 16))"
                + (mayBeHexadecimal ? "; for hexadecimal write 0x\(digits)\n" : "\n"))
    }

    var zxid: Zxid { Zxid(value) }
    var session: SessionID { SessionID(value) }
}

package struct TimeArgument: ExpressibleByArgument {
    package static let help = "as in 2026-11-21T04:46:12Z, or seconds since 1970"

    let time: Timestamp
    /// The machine's UTC offset in minutes, if a time without a zone was read as UTC; otherwise 0.
    private let ignoredMinutes: Int64

    package var milliseconds: Int64 { time.milliseconds }

    package init?(argument: String) {
        guard let (time, zone) = Timestamp.parse(argument) else { return nil }
        var ignored: Int64 = 0
        switch zone {
        case .unsaid:
            self.time = time
            ignored = LocalTime.offset(whenShowing: time) ?? 0
        case .ahead(let offset):
            self.time = Timestamp(milliseconds: time.milliseconds - offset)
        case .named(let name):
            guard let offset = LocalTime.offset(whenShowing: time, in: name),
                time.milliseconds >= offset
            else { return nil }
            self.time = Timestamp(milliseconds: time.milliseconds - offset)
        }
        ignoredMinutes = ignored / 60_000
    }

    /// Warns on standard error that a time without a zone was read as UTC, if local time differs.
    package func mentionZone(_ option: String) {
        if ignoredMinutes == 0 { return }
        let minutes = abs(ignoredMinutes)
        let digits = [minutes / 60, minutes % 60].map { $0.digits(2) }
        writeToStandardError(
            "aviary: \(option) has no time zone and is read as UTC, \(time.text); for the time of this "
                + "machine add \(ignoredMinutes < 0 ? "-" : "+")\(digits.joined(separator: ":"))\n")
    }
}

struct PathArgument {
    let path: Path

    /// Used as an option's `transform`, which, unlike `ExpressibleByArgument`, can throw a specific
    /// error message.
    init(_ argument: String) throws {
        path = Path([UInt8](argument.utf8))
        if path.isValid { return }
        let hasTrailingSlash =
            argument.hasSuffix("/") && Path([UInt8](argument.utf8.dropLast())).isValid
            && argument != "//"
        throw ValidationError(
            hasTrailingSlash
                ? "a path does not end with a slash; write \(argument.dropLast())"
                : "write an absolute path such as /app/config, without empty names, . or .., or "
                    + "control characters")
    }
}
