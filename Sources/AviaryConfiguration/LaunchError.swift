/// Why a server failed to start, or had to stop.
package struct LaunchError: Error, Sendable {
    /// The failure and its remedy, in one line.
    package let message: String
    package let exitCode: Int32
    /// This user lacks a permission, which another may have.
    package let isDenied: Bool

    package init(message: String, exitCode: Int32, isDenied: Bool = false) {
        self.message = message
        self.exitCode = exitCode
        self.isDenied = isDenied
    }

    package init(_ error: ConfigurationError) {
        self.init(message: error.description, exitCode: 2, isDenied: error.isDenied)
    }
}
