import AviaryClient
import AviarySystem
import NIOPosix

/// A source of command lines for the shell.
@ShellActor
protocol LineSource {
    /// The next line; nil at EOF.
    /// - Parameter prompt: called again each time the line is redrawn.
    func next(prompt: @escaping () -> String) async -> String?
}

/// Standard input, read on a thread of its own so that events are printed meanwhile.
@ShellActor
final class StandardInput {
    private let threads = NIOThreadPool(numberOfThreads: 1)
    private var isStarted = false
    /// Input that was read while polling for Ctrl-C, kept for the next `read`.
    private var unread: [UInt8] = []
    private var isPolling = false
    private var pollWaiter: CheckedContinuation<Void, Never>?

    nonisolated init() {}

    /// Returns the available input, at least one byte; nil at the end of input.
    func read() async -> [UInt8]? {
        begin()
        while isPolling {
            await withCheckedContinuation { continuation in
                if isPolling { pollWaiter = continuation } else { continuation.resume() }
            }
        }
        if !unread.isEmpty {
            defer { unread = [] }
            return unread
        }
        let bytes = try? await threads.runIfActive { Self.readNow() }
        return bytes.flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Polls briefly for Ctrl-C.
    /// - Parameter isOver: whether polling has been stopped, in which case the input is kept for
    ///   `read`.
    /// - Returns: whether Ctrl-C was typed. Input before it is discarded.
    func readsInterrupt(unless isOver: () -> Bool) async -> Bool {
        begin()
        isPolling = true
        let read = try? await threads.runIfActive { () -> [UInt8] in
            Descriptor.standardInput.isReadable(withinMilliseconds: 100) ? Self.readNow() : []
        }
        isPolling = false
        defer {
            pollWaiter?.resume()
            pollWaiter = nil
        }
        let bytes = read ?? []
        if isOver() {
            unread += bytes
            return false
        }
        guard let interrupt = bytes.firstIndex(of: 0x03) else { return false }
        unread += bytes[(interrupt + 1)...]
        return true
    }

    private func begin() {
        if isStarted { return }
        isStarted = true
        threads.start()
    }

    private nonisolated static func readNow() -> [UInt8] {
        (try? Descriptor.standardInput.read(upTo: 4096)) ?? []
    }
}

/// Lines of a file or a pipe.
@ShellActor
final class PipedLines: LineSource {
    private static let maximumBytes = 4 << 20

    private let input = StandardInput()
    private var pending: [UInt8] = []
    private var taken = 0
    private var isFirst = true
    private var isAtEnd = false
    private var hasFailed = false

    /// - Returns: the exit code of `shell`, or 2 if the input was refused.
    static func feed(_ shell: @ShellActor (PipedLines) async -> Int32) async -> Int32 {
        let lines = PipedLines()
        let code = await shell(lines)
        return lines.hasFailed ? 2 : code
    }

    func next(prompt: @escaping () -> String) async -> String? {
        var searched = taken
        while true {
            if let end = pending[searched...].firstNewline {
                return take(upTo: end, through: end + 1)
            }
            if pending.count - taken > Self.maximumBytes {
                writeToStandardError(
                    "aviary: an input line is longer than \(Self.maximumBytes) bytes; pass large values with --file\n"
                )
                hasFailed = true
                return nil
            }
            if isAtEnd {
                return pending.count == taken
                    ? nil : take(upTo: pending.count, through: pending.count)
            }
            pending.removeFirst(taken)
            (taken, searched) = (0, pending.count)
            if let bytes = await input.read() {
                pending += bytes
            } else {
                isAtEnd = true
            }
        }
    }

    private func take(upTo end: Int, through next: Int) -> String {
        defer { taken = next }
        var line = pending[taken..<end]
        if line.last == UInt8(ascii: "\r") { line.removeLast() }
        if isFirst { line = line.withoutByteOrderMark }
        isFirst = false
        return String(decoding: line, as: UTF8.self)
    }
}
