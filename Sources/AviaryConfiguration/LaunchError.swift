/// Why a server failed to start, or had to stop.
package struct LaunchError: Error, Sendable {
    /// The failure and its remedy, in one line.
    package let message: String
    package let exitCode: Int32

    package init(message: String, exitCode: Int32) {
        self.message = message
        self.exitCode = exitCode
    }
}
