import AviarySystem
import NIOCore
import NIOPosix

/// The Unix socket on which clients of this machine connect, besides the port.
struct ClientSocket: Sendable {
    private let path: String
    private let channel: any Channel

    /// Whoever can reach the path may connect, as everybody on the machine can on the port: its directory
    /// says who that is.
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
