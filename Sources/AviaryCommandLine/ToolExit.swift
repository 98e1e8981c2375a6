package import ArgumentParser
package import AviaryStorage
import AviarySystem

/// How a tool ends when not all is well; scripts rely on it.
package enum ToolExit {
    /// Damage or a difference was found.
    package static let found = ExitCode(1)
    /// Wrong use, or something that cannot be read or written.
    package static let unusable = ExitCode(2)

    package static let help = """
        Exit status: 0 all is well; 1 damage or a difference was found; 2 wrong use, or something \
        could not be read or written.
        """

    package static func found(_ reason: String) -> ExitCode {
        writeToStandardError("aviary: \(reason)\n")
        return found
    }

    package static func unusable(_ reason: String) -> ExitCode {
        writeToStandardError("aviary: \(reason)\n")
        return unusable
    }

    /// Says what went wrong with the files, and returns what ends the program.
    package static func because(_ error: StorageError) -> ExitCode {
        switch error.code {
        case .corrupt, .missing, .misplaced: found(error.message)
        case .failed, .inUse: unusable(error.message)
        }
    }
}
