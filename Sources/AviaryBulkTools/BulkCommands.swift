package import ArgumentParser

/// The subcommands of `aviary` that handle bulk data or load, and so need an optimized build.
package enum BulkCommands {
    package static let data: [any ParsableCommand.Type] = [
        BackupCommand.self, RestoreCommand.self, DataCommand.self, LogCommand.self,
        SnapshotCommand.self, ChangesCommand.self,
    ]
    package static let migration: [any ParsableCommand.Type] = [
        ExportTreeCommand.self, ImportTreeCommand.self,
    ]
    package static let bench: any ParsableCommand.Type = BenchCommand.self

    package static func backUp(_ arguments: [String]) async throws {
        try await BackupCommand.parse(arguments).run()
    }

    package static func restore(_ arguments: [String]) throws {
        try RestoreCommand.parse(arguments).run()
    }
}
