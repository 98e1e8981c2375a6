import Glibc

/// Prints a line when a failed precondition ends the process.
package enum TrapNotice {
    /// Written between simulation runs, while the process is single-threaded, and read in the
    /// signal handler.
    nonisolated(unsafe) private static var text: [UInt8] = []
    nonisolated(unsafe) private static var previous = sigaction()

    package static func set(_ line: String) { unsafe text = Array("\n\(line)\n".utf8) }

    /// The handler prints the line, and then defers to the previous handler, which prints Swift's
    /// backtrace.
    package static func install() {
        var action = sigaction()
        unsafe action.__sigaction_handler.sa_handler = { signal in
            unsafe TrapNotice.text.withUnsafeBytes { bytes in
                _ = unsafe Glibc.write(STDERR_FILENO, bytes.baseAddress, bytes.count)
            }
            unsafe sigaction(signal, &TrapNotice.previous, nil)
        }
        unsafe sigaction(SIGILL, &action, &previous)
    }
}
