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
    /// Longer lines are split at about this length.
    private static let maximumBytes = 4 << 20

    private let input = StandardInput()
    private var pending: [UInt8] = []
    private var taken = 0
    private var isFirst = true
    private var isAtEnd = false

    nonisolated init() {}

    func next(prompt: @escaping () -> String) async -> String? {
        while true {
            if let end = pending[taken...].firstIndex(of: UInt8(ascii: "\n")) {
                return take(upTo: end, through: end + 1)
            }
            if isAtEnd || pending.count - taken >= Self.maximumBytes {
                return pending.count == taken
                    ? nil : take(upTo: pending.count, through: pending.count)
            }
            pending.removeFirst(taken)
            taken = 0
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
