import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryRecipes
import AviarySystem
import AviaryText

/// The options of `lock` and `elect` that specify the program to run.
struct JobOptions: ParsableArguments {
    @Flag(help: "Release when the command ends, even if processes that it started still run.")
    var allowDaemons = false

    @Argument(
        parsing: .postTerminator,
        help: ArgumentHelp("The command and its arguments, after --.", valueName: "command"))
    var words: [String]

    func validate() throws {
        if words.isEmpty { throw ValidationError("Write the command to run after --.") }
    }
}

/// Runs a program while holding a lock or a leadership, and exits with its status.
struct HoldingRun: Sendable {
    /// Exit statuses that are not the program's own, following timeout(1).
    enum Status {
        static let timedOut: Int32 = 124
        static let lost = Job.lostStatus
        static let notExecutable: Int32 = 126
        static let notFound: Int32 = 127
    }

    static let help = """
        Exit status: that of the command, or 128 plus the number of the signal that ended it; 124 not \
        available in time; 125 lost while the command ran, or the servers failed; 126 the command \
        cannot be run; 127 it does not exist; 2 wrong usage.
        """

    /// Which library's naming scheme the nodes use.
    enum Layout: String, CaseIterable, ExpressibleByArgument {
        case curator, kazoo, both

        var names: LockLayout {
            switch self {
            case .curator: .curator
            case .kazoo: .kazoo
            case .both: .both
            }
        }

        /// kazoo does not create a parent again that the server has removed. Otherwise parents are
        /// containers, or a lock for each job would leave a node behind.
        var parents: Parents { self == .kazoo ? .persistent : .container }
    }

    let command: JobOptions
    let path: Path
    let layout: Layout
    /// Acquires the lock or leadership, runs the closure, and releases it.
    let hold:
        @Sendable (ZooKeeper, LockOptions, @escaping @Sendable (Grant) async throws -> Int32)
            async throws ->
            Int32

    func run(_ options: ServerOptions) async throws {
        guard ProcessTree.isAvailable else {
            writeToStandardError(
                "aviary: the job's processes cannot be tracked; mount /proc for this pid namespace\n"
            )
            throw ExitCode(Status.lost)
        }
        let job = Job()
        let status: Int32
        do {
            status = try await run(job, options, try Job.trapSignals())
        } catch {
            // If the job finished and only the release failed, use the job's status: closing the
            // session releases the lock anyway.
            guard error is ClientError, let own = job.status else { throw complaint(about: error) }
            status = own
        }
        Job.reraiseInterrupt(after: status)
        if status != 0 { throw ExitCode(status) }
    }

    private func run(_ job: Job, _ options: ServerOptions, _ signals: AsyncStream<Job.Signal>)
        async throws -> Int32
    {
        try await withThrowingTaskGroup(of: Int32.self) { group in
            group.addTask {
                try await options.withSession {
                    try await run(job, $0)
                }
            }
            group.addTask {
                for await signal in signals {
                    if signal.isSuspension {
                        job.suspend(on: signal)
                    } else if !job.forward(signal) {
                        return job.status ?? 128 + signal.number
                    }
                }
                return Status.lost
            }
            defer { group.cancelAll() }
            return try await group.next() ?? Status.lost
        }
    }

    private func run(_ job: Job, _ zk: ZooKeeper) async throws -> Int32 {
        let hasLogin = zk.configuration.hasLogin
        return try await withTaskCancellationHandler {
            let acl = hasLogin ? try await inheritedACL(zk) : ACL.clientDefault
            return try await hold(zk, LockOptions(parents: layout.parents, acl: acl)) { grant in
                // If contact with the servers is lost, the body is cancelled after half the session
                // timeout, and must have ended by three quarters of the timeout.
                try await job.run(
                    lastArguments: command.words.count, allowsDaemons: command.allowDaemons,
                    under: Job.Lease(token: "\(grant.token)", node: "\(grant.node)") {
                        try grant.check()
                    }, grace: zk.negotiatedTimeout / 8, lingering: report(lingering:))
            }
        } onCancel: {
            // Closing the session also removes its node from the wait queue, and does not wait for
            // a server that is unreachable.
            if job.preventStart() { Task { await zk.close() } }
        }
    }

    private func report(lingering processes: [String]) {
        let others = processes.count > 1 ? " and \(processes.count - 1) more" : ""
        writeToStandardError(
            "aviary: the command has ended; holding \(path.shown) while waiting for process "
                + "\(processes[0])\(others), which it started. --allow-daemons does not wait\n")
    }

    /// The ACL of the path or of its nearest existing ancestor, so that a lock below a restricted
    /// node is restricted too.
    private func inheritedACL(_ zk: ZooKeeper) async throws(ClientError) -> [ACL] {
        var node = path
        while true {
            do throws(ClientError) {
                let acl = try await zk.retrying { () throws(ClientError) in
                    try await zk.getACL(node).acl
                }
                // Without the admin permission the digests are masked, so the caller's own
                // identities replace them.
                let usable = acl.filter { !$0.isMasked }
                return usable == ACL.openToAll ? usable : usable + ACL.creatorOnly
            } catch {
                if error.refusal == .noAuth { return ACL.creatorOnly }
                guard error.refusal == .noNode, node != .root, let parent = node.parent else {
                    throw error
                }
                node = parent
            }
        }
    }

    private func complaint(about error: any Error) -> ExitCode {
        let (message, status): (String, Int32)
        switch error {
        case let error as ExitCode: return error
        case RecipeError.timedOut: return ExitCode(Status.timedOut)
        case RecipeError.lockLost(let reason):
            let deletion = "there is no such node any more; somebody has deleted it"
            let cause = reason?.refusal == .noNode ? deletion : reason?.message
            (message, status) = (
                "lost \(path.shown), and terminated the command: "
                    + (cause ?? "the servers did not confirm it in time"), Status.lost
            )
        case RecipeError.numbersExhausted:
            (message, status) = (
                "\(path.shown) has used up its sequence numbers: leave it idle for a minute, or take another path",
                Status.lost
            )
        case let refusal as Errno:
            (message, status) = (
                "\(command.words[0]): \(refusal)",
                refusal == .notFound ? Status.notFound : Status.notExecutable
            )
        case let error as ClientError where error.refusal == .noAuth:
            (message, status) = (
                "the ACL of \(path.shown) or of its parent does not allow it. A tenant's paths begin with its subtree, as in "
                    + "/NAME\(path.shown). Other clients log in with --auth or AVIARY_AUTH, or with --sasl-user",
                Status.lost
            )
        case let error as ClientError: (message, status) = (error.message, Status.lost)
        default: (message, status) = ("\(error)", Status.lost)
        }
        writeToStandardError("aviary: \(message)\n")
        return ExitCode(status)
    }
}
