import Glibc
import Synchronization

/// Switches the terminal between its original settings and raw mode.
package final class Terminal: Sendable {
    private let original = Mutex<termios?>(nil)

    package init() {}

    /// Whether both standard input and standard output are a terminal.
    package static var isAttached: Bool {
        Descriptor.standardInput.isTerminal && Descriptor.standardOutput.isTerminal
    }

    package func enterRawMode() {
        var settings = termios()
        guard original.withLock({ $0 == nil }), unsafe tcgetattr(STDIN_FILENO, &settings) == 0
        else { return }
        original.withLock { [settings] in $0 = settings }
        settings.c_lflag &= ~tcflag_t(ICANON | ECHO | ISIG | IEXTEN)
        settings.c_iflag &= ~tcflag_t(IXON | ICRNL)
        _ = unsafe tcsetattr(STDIN_FILENO, TCSADRAIN, &settings)
    }

    package func leaveRawMode() {
        guard var settings = original.withLock({ $0.take() }) else { return }
        _ = unsafe tcsetattr(STDIN_FILENO, TCSADRAIN, &settings)
    }

    package var columns: Int { size.columns }

    /// Defaults to 24 rows and 80 columns if the terminal does not report its size.
    package var size: (rows: Int, columns: Int) {
        var size = winsize()
        let isKnown = unsafe ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0
        return (
            isKnown && size.ws_row > 0 ? Int(size.ws_row) : 24,
            isKnown && size.ws_col > 0 ? Int(size.ws_col) : 80
        )
    }
}
