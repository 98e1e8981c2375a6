import AviaryConfiguration
import AviaryServer
import Logging

/// For a server of this process on a port, 0 for a free one.
package func testConfiguration(_ directory: String, port: Int = 0) -> ServerConfiguration {
    var configuration = ServerConfiguration(
        dataDir: directory, clientPort: port, clientPortAddress: "127.0.0.1")
    // Tests inspect the server with these.
    configuration.fourLetterWords = .all

    return configuration
}

package func startServer(_ configuration: ServerConfiguration) async throws -> Server {
    var configuration = configuration
    // Hundreds of servers run at once, and would each reserve 64 MiB of disk.
    configuration.preAllocSizeKiB = 64
    // The loops of a production machine, whatever this one has.
    configuration.clientEventLoops = configuration.clientLoopCount(processors: 16)
    var logger = Logger(label: "test")
    logger.logLevel = .critical
    return try await Server.start(configuration, logger: logger) { error in
        fatalError("the disk failed: \(error)")
    }
}

package func withServer(
    _ configuration: ServerConfiguration, _ body: (Server) async throws -> Void
) async throws {
    let server = try await startServer(configuration)
    do {
        try await body(server)
    } catch {
        await server.stop()
        throw error
    }
    await server.stop()
}

/// Runs `body` against a server of this process on a free port.
package func withServer(
    in directory: String, fourLetterWords: FourLetterWordWhitelist = .all,
    _ body: (Server) async throws -> Void
) async throws {
    var configuration = testConfiguration(directory)
    configuration.fourLetterWords = fourLetterWords
    try await withServer(configuration, body)
}
