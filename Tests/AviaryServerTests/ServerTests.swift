import AviaryConfiguration
import AviaryServer
import AviaryWire
import NIOCore
import TestSupport
import Testing

@Suite(.sessions)
struct ServerTests {
    @Test func `acknowledged writes and sessions survive a restart`()
        async throws
    {
        let directory = try TemporaryDirectory()
        var session = SessionID.none
        try await withServer(in: directory.path) { server in
            let socket = try RawSocket(port: server.port)
            session = socket.shake()?.session ?? .none
            #expect(socket.create("/a", [1, 2, 3]) == 0)
        }
        try await withServer(in: directory.path) { server in
            let socket = try RawSocket(port: server.port)
            #expect(socket.shake(session: session)?.session == session)
            #expect(socket.get("/a") == [1, 2, 3])
        }
    }

    @Test(arguments: [1, 4])
    func `clients on every loop see each other's writes`(loops: Int) async throws {
        let directory = try TemporaryDirectory()
        var configuration = testConfiguration(directory.path)
        configuration.clientEventLoops = loops
        try await withServer(configuration) { server in
            #expect(server.monitor.loops.count == (loops == 1 ? 1 : loops + 1))
            let sockets = try (0..<8).map { _ in try RawSocket(port: server.port) }
            for socket in sockets { _ = socket.shake() }
            for (index, writer) in sockets.enumerated() {
                #expect(writer.create("/n\(index)", [UInt8(index)]) == 0)
                for reader in sockets { #expect(reader.get("/n\(index)") == [UInt8(index)]) }
            }
        }
    }

    @Test func `a data directory in use by another server is refused`() async throws {
        let directory = try TemporaryDirectory()
        try await withServer(in: directory.path) { _ in
            let error = await #expect(throws: LaunchError.self) {
                try await withServer(in: directory.path) { _ in }
            }
            #expect(error?.message.contains("another server uses") == true)
            #expect(error?.exitCode == 1)
        }
    }

    @Test func `a stopped server releases its data directory`() async throws {
        let directory = try TemporaryDirectory()
        var first: Server?
        try await withServer(in: directory.path) { first = $0 }
        try await withServer(in: directory.path) { _ in }
        _ = first
    }

    @Test func `a four-letter word is answered and the connection closed`() async throws {
        let directory = try TemporaryDirectory()
        try await withServer(in: directory.path) { server in
            for (word, beginning) in [
                ("ruok", "imok"), ("isro", "rw"), ("srvr", "Zookeeper version: 3.10.0-"),
                ("conf", "clientPort=\(server.port)\n"), ("wchs", "0 connections watching 0 paths"),
                ("dump", "SessionTracker dump:\nSession Sets (0)/(0):\n"),
                ("mntr", "zk_version\t3.10.0-"), ("envi", "Environment:\n"),
            ] {
                let socket = try RawSocket(port: server.port)
                socket.send(ByteBuffer(string: word))
                #expect(socket.rest().hasPrefix(beginning), "\(word)")
            }
        }
    }

    @Test func `a fragmented four-letter word is checked against the whitelist`() async throws {
        let directory = try TemporaryDirectory()
        try await withServer(in: directory.path, fourLetterWords: .words([])) { server in
            let socket = try RawSocket(port: server.port)
            for part in ["ru", "o", "k\n"] { socket.send(ByteBuffer(string: part)) }
            #expect(
                socket.rest() == "ruok is not executed because it is not in the whitelist.\n")
            let other = try RawSocket(port: server.port)
            other.send(ByteBuffer(string: "RUOK"))
            #expect(other.rest() == "")
        }
    }

    @Test func `200 pipelined reads of a 1 MB node are all answered`() async throws {
        let directory = try TemporaryDirectory()
        try await withServer(in: directory.path) { server in
            let socket = try RawSocket(port: server.port)
            _ = socket.shake()
            let data = [UInt8](repeating: 7, count: 1_000_000)
            #expect(socket.create("/big", data) == 0)
            var pipeline = ByteBuffer()
            for _ in 0..<200 {
                pipeline.writeImmutableBuffer(socket.request(.getData) { $0.writeGet("/big") })
            }
            socket.send(pipeline)
            let expected = 200 * (4 + 16 + 4 + data.count + Stat.byteCount)
            #expect(socket.drain(expected) == expected)
        }
    }
}
