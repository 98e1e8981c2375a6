import Foundation
import Testing

struct TestServer {
    let connectString: String
}

/// Runs the `aviary` that was built beside these tests. Linking the server would compile it a second time.
func withTestServer(_ body: (TestServer) async throws -> Void) async throws {
    let directory = FileManager.default.temporaryDirectory.appending(path: "aviary-\(UUID())")
    try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: directory) }
    let configuration = directory.appending(path: "zoo.cfg")
    try """
    dataDir=\(directory.path)
    clientPort=0
    clientPortAddress=127.0.0.1
    admin.enableServer=false
    """.write(to: configuration, atomically: false, encoding: .utf8)
    let log = directory.appending(path: "log")
    try Data().write(to: log)

    let server = Process()
    server.executableURL = Bundle.main.executableURL?.deletingLastPathComponent()
        .appending(path: "aviary")
    server.arguments = ["server", configuration.path]
    server.standardError = try FileHandle(forWritingTo: log)
    server.standardOutput = server.standardError
    try server.run()
    defer { kill(server.processIdentifier, SIGKILL) }

    var address: Substring?
    try await eventually("the server logs its port") {
        let text = try String(contentsOf: log, encoding: .utf8)
        address = text.firstMatch(of: /(127\.0\.0\.1:[1-9]\d+)\D/)?.1
        return address != nil
    }
    try await body(TestServer(connectString: String(try #require(address))))
}
