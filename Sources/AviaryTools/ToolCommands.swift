package import ArgumentParser
import AviaryBulkTools

/// The subcommands of `aviary` that need no server, in the groups of `aviary --help`.
package enum ToolCommands {
    package static let setup = CommandGroup(
        name: "Setup",
        subcommands: [InitCommand.self, CertificatesCommand.self, TenantCommand.self])
    package static let coordination = CommandGroup(
        name: "Coordination",
        subcommands: [LockCommand.self, ElectCommand.self, MembersCommand.self])
    package static let operations = CommandGroup(
        name: "Operations",
        subcommands: [
            StatusCommand.self, DoctorCommand.self, TopCommand.self, ShedClientsCommand.self,
            ReloadCommand.self, EnsembleCommand.self, BulkCommands.bench,
        ])
    package static let data = CommandGroup(
        name: "Data",
        subcommands: BulkCommands.data)

    /// The subcommands of `aviary config` that work on a running ensemble.
    package static let settings: [any ParsableCommand.Type] = [
        ShowConfigCommand.self, SetConfigCommand.self, UnsetConfigCommand.self,
    ]

    /// The subcommands of `aviary migrate`, other than the one that needs the server's code.
    package static let migration: [any ParsableCommand.Type] =
        [CheckMigrationCommand.self] + BulkCommands.migration

    /// The subcommands of `aviary container`, other than the command that starts a server.
    package static let container: [any ParsableCommand.Type] = [ContainerStatusCommand.self]
    package static let chart = CommandGroup(
        name: "Helm chart",
        subcommands: [
            ChartBootstrapCommand.self, ChartPrepareCommand.self, ChartScaleCommand.self,
            ChartTestCommand.self, ChartBackupCommand.self, ChartStopCommand.self,
        ])
}
