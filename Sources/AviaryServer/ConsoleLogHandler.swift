import AviaryCore
import AviarySystem
import AviaryText
import AviaryWire
package import Logging
import Synchronization

/// The level of all copies of a logger, which a reload changes.
package final class SharedLogLevel: Sendable {
    private let level: Mutex<Logger.Level>

    package init(_ level: Logger.Level) { self.level = Mutex(level) }

    package var value: Logger.Level {
        get { level.withLock { $0 } }
        set { level.withLock { $0 = newValue } }
    }
}

/// Writes each record as one line to standard error.
///
///     2026-11-21T04:46:12.345Z notice   state changed mode=leader zxid=0x100000002
///
/// Only the level is coloured, and only on a terminal whose user did not set `NO_COLOR`.
package struct ConsoleLogHandler: LogHandler {
    private var level: SharedLogLevel
    /// Setting it detaches this copy from the shared level.
    package var logLevel: Logger.Level {
        get { level.value }
        set { level = SharedLogLevel(newValue) }
    }
    package var metadata: Logger.Metadata = [:]
    package var metadataProvider: Logger.MetadataProvider?
    /// Whether each line begins with its `journalPrefix`.
    package var writesToJournal = false
    private let isColored: Bool
    private static let repeats = Mutex(RepeatLimit())

    /// Decides once, at creation, whether to use colour.
    package init(level: SharedLogLevel = SharedLogLevel(.info)) {
        self.level = level
        isColored = Descriptor.standardError.isColored
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        let (text, isAudit) = ("\(event.message)", event.source == AuditLog.source)
        guard isAudit || logLevel <= .debug || admits(.init(level: event.level, text: text))
        else { return }
        let all = metadata.merging(metadataProvider?.get() ?? [:]) { _, new in new }
            .merging(event.metadata ?? [:]) { _, new in new }
        write(event.level, text, all, keepsTabs: isAudit)
    }

    private func admits(_ message: RepeatLimit.Message) -> Bool {
        let (suppressed, isAdmitted) = Self.repeats.withLock {
            ($0.advance(toMilliseconds: Clock.now.monotonicMilliseconds), $0.admits(message))
        }
        for (earlier, count) in suppressed {
            write(
                earlier.level,
                "\(count) similar messages suppressed in that minute: \(earlier.text)", [:])
        }
        return isAdmitted
    }

    private func write(
        _ level: Logger.Level, _ text: String, _ metadata: Logger.Metadata, keepsTabs: Bool = false
    ) {
        let line = Self.line(
            level, text, metadata, at: Timestamp(milliseconds: Clock.wallMilliseconds),
            isColored: isColored, keepsTabs: keepsTabs)
        let prefix = writesToJournal ? Self.journalPrefix(of: level) : ""
        try? Descriptor.standardError.write(Array((prefix + line).utf8))
    }

    /// The syslog priority, which systemd's journal removes from the line. Source: sd-daemon(3).
    package static func journalPrefix(of level: Logger.Level) -> String {
        switch level {
        case .trace, .debug: "<7>"
        case .info: "<6>"
        case .notice: "<5>"
        case .warning: "<4>"
        case .error: "<3>"
        case .critical: "<2>"
        }
    }

    static func line(
        _ level: Logger.Level, _ message: String, _ metadata: Logger.Metadata,
        at time: Timestamp, isColored: Bool, keepsTabs: Bool = false
    ) -> String {
        let name = level.rawValue.padded(to: 8)
        var line = "\(time.text) "
        line += isColored ? "\u{1B}[\(color(of: level))m\(name)\u{1B}[0m" : name
        let fields = keepsTabs ? message.split(separator: "\t").map(String.init) : [message]
        line += " " + fields.map { escaped($0) }.joined(separator: "\t")
        for (key, value) in metadata.sorted(by: { $0.key < $1.key }) {
            line += " \(escaped(key))=\(quotedIfNeeded("\(value)"))"
        }
        return line + "\n"
    }

    private static func color(of level: Logger.Level) -> Int {
        switch level {
        case .trace, .debug: 90
        case .info: 32
        case .notice: 36
        case .warning: 33
        case .error, .critical: 31
        }
    }

    /// Clients control some logged values, so a space or a quote must not be able to forge a key.
    private static func quotedIfNeeded(_ value: String) -> String {
        let isPlain = !value.isEmpty && !value.contains { $0 == " " || $0 == "\"" || $0 == "=" }
        return isPlain ? escaped(value) : "\"" + escaped(value, quotes: true) + "\""
    }

    /// The text with its control characters made visible, so that a record stays one line.
    private static func escaped(_ text: String, quotes: Bool = false) -> String {
        var result = ""
        for scalar in text.unicodeScalars {
            let mustBeEscaped =
                scalar.isControl || (quotes && scalar == "\"")
            result += mustBeEscaped ? scalar.escaped(asASCII: true) : String(scalar)
        }
        return result
    }
}
