import ArgumentParser
import AviaryStorage

/// A usage error, with its remedy.
package struct UsageError: Error {
    package let reason: String

    package init(_ reason: String) { self.reason = reason }
}

extension ToolExit {
    package static func unusable(because error: any Error) -> any Error {
        switch error {
        case is ExitCode, is ValidationError: error
        case let error as UsageError: unusable(error.reason)
        case let error as StorageError: unusable(error.message)
        default: unusable("\(error)")
        }
    }
}
