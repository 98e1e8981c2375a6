import Glibc

/// Shows a state that changes: in its place on a terminal, else each state once it is another.
public struct Screen {
    private var shown: [String] = []
    private let isTerminal = isatty(STDOUT_FILENO) == 1

    public init() {}

    public mutating func show(_ lines: [String]) {
        if lines == shown { return }
        // Up to the first line, and away with what stood there.
        if isTerminal, !shown.isEmpty { print("\u{1B}[\(shown.count)A\u{1B}[J", terminator: "") }
        shown = lines
        for line in lines { print(line) }
        fflush(nil)
    }
}

extension String {
    /// As a column of a table: so wide at least, and a blank before the next.
    public func column(_ width: Int) -> String {
        self + String(repeating: " ", count: max(1, width - count))
    }
}

/// Prints a line without buffering, even into a pipe.
public func say(_ line: String) { say(line, to: STDOUT_FILENO) }

func say(_ line: String, to descriptor: Int32) {
    // `fflush(nil)` would wait for a thread that reads standard input.
    var rest = Array((line + "\n").utf8)[...]
    while !rest.isEmpty {
        let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
        if count < 0, errno != EINTR { return }
        rest.removeFirst(max(count, 0))
    }
}
