import AviarySystem
import NIOCore
import NIOPosix

/// The Unix socket for local clients, in addition to the port.
struct ClientSocket: Sendable {
    private let path: String
    private let channel: any Channel

    /// The socket is open to all local users, like the port. Its directory's permissions control
    /// access.
    init(_ path: String, with bootstrap: ServerBootstrap) async throws {
        self.path = path
        channel = try await bootstrap.bind(
            unixDomainSocketPath: path, cleanupExistingSocketFile: true
        ).get()
        try? Files.setMode(0o666, of: path)
    }

    func close() async throws {
        try? Files.remove(path)
        try await channel.close()
    }
}
