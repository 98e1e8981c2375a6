import AviaryClient
import AviaryRecipes
import AviaryTesting
import Glibc
import Programs
import Testing

struct PIDFileTests {
    @Test func `a second daemon is refused until the first has crashed`() async throws {
        try await withServer { server, zk in
            let file = Lock(zk, at: "/run/reports.pid")
            let arguments = ["--server", server.connectString]
            try await Program.withPrograms("PIDFile", [arguments]) { daemons in
                try await eventually("it runs") { try await file.contenders().count == 1 }
                let second = try await Program.run("PIDFile", arguments)
                #expect(second.code == 1)
                #expect(second.output.contains("not started"))
                #expect(second.output.contains("\(daemons[0].pid)"))

                daemons[0].kill()
                try await eventually("it is free") { try await file.contenders().isEmpty }
                try await Program.withPrograms("PIDFile", [arguments]) { daemons in
                    try await eventually("the next one runs") {
                        try await file.contenders().first?.text.contains("\(daemons[0].pid)")
                            ?? false
                    }
                }
            }
        }
    }
    @Test func `a daemon exits on SIGINT even when the server is down`() async throws {
        try await withServer { server, zk in
            let arguments = ["--server", server.connectString]
            try await Program.withPrograms("PIDFile", [arguments]) { daemons in
                let file = Lock(zk, at: "/run/reports.pid")
                try await eventually("it runs") { try await file.contenders().count == 1 }
                await server.stop()
                daemons[0].send(SIGINT)
                try await eventually("it has ended") { daemons[0].hasEnded }
            }
        }
    }
}
