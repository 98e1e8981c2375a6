import AviarySystem

/// A progress line on standard error, shown only on a terminal.
package final class Progress {
    private let isShown: Bool
    private let start = ContinuousClock.now
    private var shownAt: ContinuousClock.Instant?
    private var byteCount = 0

    package init(isShown: Bool = true) {
        self.isShown = isShown && Descriptor.standardError.isTerminal
    }

    /// Replaces the line, at most five times a second.
    package func show(_ text: @autoclosure () -> String) {
        guard isShown, shownAt.map({ .now - $0 > .milliseconds(200) }) ?? true else { return }
        shownAt = .now
        Self.draw(text() + " ")
    }

    /// Counts bytes, and shows their total after the first second.
    package func didRead(_ count: Int) {
        byteCount += count
        guard isShown, case let elapsed = .now - start, elapsed > .seconds(1) else { return }
        show("\(byteCount >> 20) MiB read, \(elapsed.components.seconds) s")
    }

    /// Erases the line.
    package func finish() {
        if shownAt != nil { Self.draw("") }
        shownAt = nil
    }

    package static func draw(_ text: String) {
        if Descriptor.standardError.isTerminal {
            drawOnTerminal("\r\(text)\u{1b}[K", to: .standardError)
        }
    }
}
