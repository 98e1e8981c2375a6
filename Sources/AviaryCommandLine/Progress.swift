import AviarySystem
import Glibc

/// How much was read so far, on standard error: only on a terminal, and only after a second.
package final class Progress {
    private let start = ContinuousClock.now
    private var shown: ContinuousClock.Instant?
    private var byteCount = 0
    private let isTerminal = isatty(STDERR_FILENO) == 1

    package init() {}

    package func didRead(_ count: Int) {
        byteCount += count
        guard isTerminal else { return }
        let now = ContinuousClock.now
        guard now - start > .seconds(1), shown.map({ now - $0 > .milliseconds(200) }) ?? true
        else { return }
        shown = now
        let seconds = (now - start).components.seconds
        drawOnTerminal("\r\(byteCount >> 20) MiB read, \(seconds) s ", to: STDERR_FILENO)
    }

    /// Takes the line away again.
    package func finish() {
        if shown != nil { drawOnTerminal("\r\u{1b}[K", to: STDERR_FILENO) }
        shown = nil
    }
}
