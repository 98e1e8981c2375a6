import Datapath
import FoundationEssentials
import Glibc
import NIOCore
import NIOPosix
import Shared

/// A private folder with a daemon's configuration and control socket.
struct DaemonFolder: Sendable {
    let path: String

    static func with(
        _ file: String, containing text: String, _ body: (DaemonFolder) async throws -> Void
    ) async throws {
        let path = FileManager.default.temporaryDirectory.path + "/midonet-\(UUID())"
        guard mkdir(path, 0o700) == 0 else { throw DatapathError.system("create \(path)") }
        defer { try? FileManager.default.removeItem(atPath: path) }
        try text.write(toFile: "\(path)/\(file)", atomically: false, encoding: .utf8)
        try await body(DaemonFolder(path: path))
    }

    /// Sends a line, and reads until the answer is complete or the daemon closes the socket.
    func ask(
        _ line: String, at socket: String,
        until isComplete: @escaping @Sendable (String) -> Bool = { _ in false }
    ) async throws -> String {
        try await first(
            {
                try await connect(to: socket).executeThenClose { input, output in
                    try await output.write(ByteBuffer(string: line + "\n"))
                    var text = ""
                    for try await part in input {
                        text += String(buffer: part)
                        if isComplete(text) { break }
                    }
                    return text
                }
            },
            {
                try await Task.sleep(for: .seconds(2))
                throw DatapathError(description: "the daemon does not answer")
            })
    }

    private func connect(to socket: String) async throws -> NIOAsyncChannel<ByteBuffer, ByteBuffer>
    {
        try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup).connect(
            unixDomainSocketPath: "\(path)/\(socket)"
        ) { channel in
            channel.eventLoop.makeCompletedFuture {
                try NIOAsyncChannel(wrappingChannelSynchronously: channel)
            }
        }
    }
}
