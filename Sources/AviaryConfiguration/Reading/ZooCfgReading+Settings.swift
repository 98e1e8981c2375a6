import AviaryCore
import AviaryDigests
import AviaryStorage
import AviaryWire
import Zab

/// Applies the value of a single key.
extension ZooCfgReading {
    mutating func apply(
        _ setting: Setting, _ entry: PropertiesText.Entry, example: String
    ) throws(ConfigurationError) {
        switch setting {
        case .integer(let field, let range, let unit):
            field.set(&configuration, try number(entry, range, unit, example))
        case .raisedInteger(let field, let least, _):
            let range = Int(Int32.min)...Int(Int32.max)
            let given = try number(entry, range, "a whole number", example)
            field.set(&configuration, max(given, least))
            if given < least { warn(entry, "is raised from \(given) to \(least), the minimum") }
        case .memoryLimit:
            configuration.core.memoryLimitBytes = try memoryLimit(entry, example)
        case .interval(let field):
            configuration[keyPath: field] = try interval(entry)
        case .fraction(let field):
            guard let value = Double(entry.value), (0...1).contains(value) else {
                throw refusal(
                    entry, "is not a number from 0 to 1; write it as in \(entry.key)=\(example)")
            }
            configuration[keyPath: field] = value
        case .boolean(let field):
            configuration[keyPath: field] = try choice(entry, yes: "true", no: "false")
        case .optionalBoolean(let field):
            configuration[keyPath: field] = try choice(entry, yes: "true", no: "false")
        case .yesOrNo(let field):
            configuration[keyPath: field] = try choice(entry, yes: "yes", no: "no")
        case .exactYes(let field): configuration[keyPath: field] = isExactlyYes(entry)
        case .text(let field):
            configuration[keyPath: field] = entry.value
        case .oneOf(let field, let words):
            guard words.contains(entry.value.lowercased()) else {
                throw refusal(
                    entry, "is not one of \(words.joined(separator: ", ")); write one of them")
            }
            configuration[keyPath: field] = entry.value.lowercased()
        case .optionalText(let field):
            configuration[keyPath: field] = entry.value
        case .secret(let field):
            configuration[keyPath: field] = Secret(entry.value)
        case .directory(let field):
            if let doubt = Self.doubt(aboutPath: entry.value) { warn(entry, doubt) }
            configuration[keyPath: field] = entry.value.withoutSlashesAtEnd
        case .whitelist:
            takeWhitelist(entry)
        case .snapshotCompression:
            takeCompression(entry)
        case .digestAlgorithm:
            guard let algorithm = DigestAlgorithm(javaName: entry.value) else {
                let known = DigestAlgorithm.allCases.map(\.rawValue).joined(separator: ", ")
                throw refusal(entry, "is not a known digest; write one of \(known)")
            }
            configuration.security.digestAlgorithm = algorithm
        case .snapshotSizeFactor:
            configuration.snapshotSizeFactor = try sizeFactor(entry)
        case .leaderPriority:
            guard let priorities = LeaderPriorities(entry.value) else {
                throw refusal(
                    entry,
                    "is not a list of server ids with their priorities; name each once, as in 1:10,2:10"
                )
            }
            configuration.quorum.priorities = priorities
        case .peerType:
            guard let type = PeerType(rawValue: entry.value.lowercased()) else {
                throw refusal(entry, "is neither participant nor observer; write one of them")
            }
            configuration.peerType = type
        }
    }

    private func memoryLimit(
        _ entry: PropertiesText.Entry, _ example: String
    ) throws(ConfigurationError) -> Int {
        let bytes = try number(entry, 0...Int.max, "bytes", example)
        let least = ServerSettings.minimumMemoryLimitBytes
        guard bytes == 0 || bytes >= least else {
            throw refusal(
                entry,
                "is too low for any server; the unit is bytes, so write at least \(least) (\(least >> 20) MiB), "
                    + "as in \(entry.key)=\(example)")
        }
        return bytes
    }

    private func interval(_ entry: PropertiesText.Entry) throws(ConfigurationError) -> Int64 {
        let hours = Int(javaNumber: entry.value).flatMap { Int32(exactly: $0) }
        guard
            let milliseconds = hours.map({ Int64($0) * IntervalText.hour })
                ?? IntervalText.milliseconds(of: entry.value)
        else {
            throw refusal(
                entry,
                "is not an interval; write whole hours, or a whole number with ms, s, m, h or d, "
                    + "as in \(entry.key)=30m")
        }
        return max(0, milliseconds)
    }

    /// Warns about unknown words, because a health probe that uses such a word would fail.
    private mutating func takeWhitelist(_ entry: PropertiesText.Entry) {
        let whitelist = FourLetterWordWhitelist(commaSeparated: entry.value)
        configuration.fourLetterWords = whitelist
        guard case .words(let words) = whitelist else { return }
        for word in words where !FourLetterWordWhitelist.known.contains(word) {
            warn(
                entry,
                "has \"\(word.onOneLine)\", which is not a four letter word; write them with "
                    + "commas, as in \(entry.key)=ruok, mntr, or * for all")
        }
    }

    /// Source: SnapStream.StreamMode.fromString, ZooKeeper 3.9.5.
    private mutating func takeCompression(_ entry: PropertiesText.Entry) {
        if let compression = SnapshotCompression(rawValue: entry.value.lowercased()) {
            configuration.snapshotCompression = compression
        } else {
            warn(entry, "is not known, so snapshots are not compressed; write gz or snappy")
        }
    }

    /// Source: ZKDatabase.setSnapshotSizeFactor, ZooKeeper 3.9.5.
    private mutating func sizeFactor(
        _ entry: PropertiesText.Entry
    ) throws(ConfigurationError) -> Double {
        guard let value = Double(entry.value), value.isFinite else {
            throw refusal(
                entry,
                "is not a number; write one from 0 to 1, as in \(entry.key)=0.33, "
                    + "or -1 for never")
        }
        if value <= 1 { return value }
        warn(
            entry, "is above 1, so it is reset to \(ServerConfiguration.defaultSnapshotSizeFactor)")
        return ServerConfiguration.defaultSnapshotSizeFactor
    }

    /// A warning if a path is probably not the intended directory; otherwise nil. Apache's server
    /// silently creates such a directory, and starts empty instead of with the old data.
    private static func doubt(aboutPath path: String) -> String? {
        let remedy: String
        if path.contains(" #") || path.contains("\t#") {
            remedy = "a comment needs a line of its own"
        } else if path.hasPrefix("\"") || path.hasPrefix("'") {
            remedy = "take the quotes out"
        } else if path.hasPrefix("~") || path.contains("$") {
            remedy = "write the path in full, as ~ and variables are not replaced"
        } else if path.last?.isWhitespace == true {
            remedy = "remove the trailing space"
        } else {
            return nil
        }
        return "is taken literally, as the directory \"\(path.onOneLine)\"; \(remedy)"
    }
}
