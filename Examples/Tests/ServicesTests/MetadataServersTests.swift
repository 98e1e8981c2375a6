import AviaryClient
import AviaryRecipes
import AviaryTesting
import Daemons
import Programs
import Testing

@testable import MetadataServers

@Suite(.timeLimit(.minutes(1)))
struct MetadataServersTests {
    private func withServers(
        _ body: (ZooKeeper, LeaderLatch, [Program]) async throws -> Void
    ) async throws {
        try await withServer { server, zk in
            let arguments = Array(repeating: ["--server", server.connectString], count: 3)
            try await Program.withPrograms("MetadataServers", arguments) { programs in
                let line = LeaderLatch(zk, at: MetadataServer.line)
                try await eventually("all are there") {
                    try await line.participants().count == 3
                }
                try await body(zk, line, programs)
            }
        }
    }

    private func answer(_ question: String, of server: Contender?, is answer: String) async throws {
        let server = try #require(server).text
        try await eventually("the answer to \(question) is \(answer)") {
            try await ask(server, question) == answer
        }
    }

    @Test func `all servers read, only the leader writes, and leaders fail over`() async throws {
        try await withServers { zk, line, programs in
            let servers = try await line.participants()
            let leader = servers[0]
            try await answer("put a disk-1", of: leader, is: "done")
            for server in servers { try await answer("get a", of: server, is: "disk-1") }
            let refusal = try await ask(servers[1].text, "put a disk-2")
            #expect(refusal == "only the leader writes: \(leader.text)")

            // It is killed while it moves one file again and again: the file is in one place at any time.
            let moves = Task {
                var names = ["a", "b"]
                while try await ask(leader.text, "move \(names[0]) \(names[1])") == "done" {
                    names.swapAt(0, 1)
                }
            }
            try await eventually("it has moved") { try await zk.exists("/metadata/files/b") != nil }
            programs.first { $0.isMember(leader.text) }?.kill()
            _ = await moves.result
            let next = try await line.leaders.first { $0 != nil && $0 != leader } ?? nil
            #expect(try await zk.getChildren("/metadata/files").count == 1)
            try await answer("put c disk-3", of: next, is: "done")
        }
    }

    @Test func `a server that joins later is shown`() async throws {
        try await withServer { server, zk in
            let arguments = ["--server", server.connectString]
            try await Program.withProgram("MetadataServers", arguments) { first in
                try await first.waitUntilWritten("(pid \(first.pid))")
                try await Program.withProgram("MetadataServers", arguments) { second in
                    try await first.waitUntilWritten("(pid \(second.pid))")
                }
            }
        }
    }

    @Test func `a leader that was paused while another took over writes nothing`() async throws {
        try await withServers { zk, line, programs in
            let old = try #require(try await line.participants().first)
            try await answer("put a disk-1", of: old, is: "done")
            let program = try #require(programs.first { $0.isMember(old.text) })
            program.pause()
            // This waits at its door, and is the first that it finds when it wakes up.
            async let late = ask(old.text, "put a disk-0")
            let next = try await line.leaders.first { $0 != nil && $0 != old } ?? nil
            try await answer("put a disk-2", of: next, is: "done")
            program.resume()
            #expect(try await late != "done")
            try await eventually("it is back in line") { try await line.participants().count == 3 }
            #expect(try await zk.getData("/metadata/files/a").text == "disk-2")
        }
    }
}
