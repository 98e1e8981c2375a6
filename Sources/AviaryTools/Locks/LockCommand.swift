import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryRecipes

package struct LockCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lock",
        abstract: "Run a command while a lock is held.",
        discussion: """
            Waits for the lock, runs the command, and releases the lock when the command and all \
            processes that it started have ended. Signals are forwarded to all of them, with the \
            help of an idle cat process that you will see in ps. The lock excludes this command, \
            AviaryRecipes in Swift, Curator in Java and kazoo in Python.

            If the lock is lost, the command and all processes that it started get SIGTERM, and \
            soon after SIGKILL, before another client can hold the lock. The command finds in its \
            environment:
              AVIARY_TOKEN  a number that grows from holder to holder. A resource that must not be \
            written twice can reject a lower number than it has seen.
              AVIARY_NODE   the lock's node. Deleting it breaks the lock.

            \(HoldingRun.help)

            Examples:
              aviary lock /locks/nightly -- ./report --all
                  On one machine at a time.
              aviary lock --timeout 0 /locks/nightly -- ./report
                  Only if the lock is free.
              aviary lock --read /locks/data -- tar cf data.tar data
                  Together with other readers, while nobody holds it with --write.
              aviary lock -server zk1:2181,zk2:2181/app /locks/a -- sh -c 'echo $AVIARY_TOKEN'
                  On other servers, with paths below /app.
            """)

    @OptionGroup var servers: AuthenticatedServers

    @Option(help: ArgumentHelp("The limit for getting the lock.", valueName: "duration"))
    var timeout: SecondsArgument?

    @Flag(help: "Share the lock with other readers.")
    var read = false

    @Flag(help: "Exclude readers as well.")
    var write = false

    @Option(help: "Whose clients the lock excludes.")
    var layout = HoldingRun.Layout.both

    @Argument(help: "The lock's path, which is created if necessary.")
    var path: String

    @OptionGroup var command: JobOptions

    func validate() throws {
        if read && write { throw ValidationError("Only one of --read and --write.") }
        try Path.validate(path)
    }

    func run() async throws {
        let (path, names, read, write) = (Path(path), layout.names, read, write)
        let timeout = timeout?.duration
        let run = HoldingRun(command: command, path: path, layout: layout) {
            zk, options, body in
            if !read && !write {
                return try await Lock(zk, at: path, layout: names, options: options).withLock(
                    timeout: timeout, body)
            }
            let lock = ReadWriteLock(zk, at: path, layout: names, options: options)
            return read
                ? try await lock.withReadLock(timeout: timeout, body)
                : try await lock.withWriteLock(timeout: timeout, body)
        }
        try await run.run(servers.options())
    }
}
