public import ArgumentParser
public import AviaryClient
import Shared

/// The command line of a program whose processes work together, and how they run: without `--server`
/// several members in this process, beside a server of their own; with it one that joins the others.
public struct Daemon: ParsableArguments, Sendable {
    @OptionGroup var client: ClientOptions

    public var server: String? { client.server }

    public init() {}

    /// Refuses `--role` for the demo, which runs all parts.
    public func validate<Role>(role: Role?) throws {
        if role != nil, server == nil { throw ValidationError("--role needs --server") }
    }

    /// Runs until Ctrl-C.
    ///
    /// - Parameters:
    ///   - count: how many members there are when nobody else is.
    ///   - member: is given a session, and what number the member has in this process.
    ///   - show: tells on the terminal what happens.
    public func run(
        _ count: Int, member: @escaping @Sendable (ZooKeeper, Int) async throws -> Void,
        show: @escaping @Sendable (ZooKeeper) async throws -> Void
    ) async throws {
        try await untilInterrupted {
            try await client.withServers { servers in
                try await withThrowingTaskGroup(of: Void.self) { group in
                    for number in 1...(server == nil ? count : 1) {
                        group.addTask {
                            try await servers.withSessionRenewal { try await member($0, number) }
                        }
                    }
                    group.addTask { try await servers.withSessionRenewal(show) }
                    try await group.next()
                    group.cancelAll()
                }
            }
        }
    }
}
