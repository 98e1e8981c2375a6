import ArgumentParser
import AviaryConfiguration
import AviaryServer
import AviaryTools

struct MigrateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "migrate",
        abstract: "Move from Apache ZooKeeper or ClickHouse Keeper.",
        discussion: """
            Examples:
              aviary migrate
                  Say what a move from the Apache server on this machine would change.
              aviary migrate /etc/aviary --overwrite
                  Also write Aviary's configuration. For the options: aviary migrate apache --help
              aviary migrate check /etc/aviary
                  After the swap, compare the two servers.

            After a move from Keeper, a node's cversion is twice its sequence counter minus numChildren, \
            as in ZooKeeper.

            docs/migrate.md has the procedure for Apache, and docs/applications.md#clickhouse that for Keeper.
            """,
        subcommands: [MigrateApacheCommand.self] + ToolCommands.migration,
        defaultSubcommand: MigrateApacheCommand.self)
}

struct MigrateApacheCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apache",
        abstract: "Report what a move from Apache changes, and write the configuration for it.",
        discussion: """
            Reads the command line of the running server, and the files that it names. It also tries \
            logins on the server, for `aviary migrate check`. No file or node of Apache's is \
            changed. Run it as the server's user, or as root.

            With --json there is one object: ok, files, apacheVersion, and the lists carried, differs, \
            lost and errors (subject, detail).

            Exit status: 0 the server can move; 1 a setting cannot carry over, and nothing was written; \
            2 wrong usage, or the server or a file could not be read or written.
            """)

    @OptionGroup var migration: ApacheMigration

    func run() async throws {
        try await migration.run(check: StartupInputs.check)
    }
}
