import AviaryAdmin
import AviaryConfiguration
import AviaryServer
import FoundationEssentials
import Glibc
import Logging
import NIOHTTP1
import Synchronization

/// The routes of a real server with an empty tree, for a visitor who does not know the superuser's password.
enum FuzzHTTP {
    /// A bare closure in a `Mutex` is wrapped again by each access, until the stack overflows.
    private struct Responder {
        let respond: @Sendable (HTTPRequestHead, [UInt8]) -> (status: UInt, body: String)
    }

    private static let responder = Mutex<Responder?>(nil)
    private static let directory =
        "\(FileManager.default.temporaryDirectory.path)/aviary-fuzz-\(UUID())"
    private static let secret = "c2VjcmV0IG9mIGEgZnV6emVyISE="
    private static let restricted = [
        "/api/history", "/api/compare", "/api/close", "/api/create", "/api/set", "/api/acl",
        "/api/delete",
        "/commands/snapshot", "/commands/restore",
    ]

    /// The server runs until the process ends.
    static func start() async throws {
        if responder.withLock({ $0 != nil }) { return }
        let text = """
            dataDir=\(directory)
            clientPort=0
            clientPortAddress=127.0.0.1
            admin.enableServer=false
            DigestAuthenticationProvider.superDigest=super:\(secret)
            """
        let (configuration, _) = try ZooCfg.parse(text, file: "zoo.cfg") { _ in "" }
        let silent = Logger(label: "fuzz") { _ in SwiftLogNoOpLogHandler() }
        let server = try await Server.start(configuration, logger: silent) {
            must(false, $0.message)
        }
        responder.withLock { $0 = Responder(respond: server.makeHTTPResponder()) }
        atexit { try? FileManager.default.removeItem(atPath: FuzzHTTP.directory) }
    }

    /// An input is lines: the method, the address, the body, and headers.
    static func run(_ bytes: [UInt8]) {
        let raw = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        let lines = raw.map { String(decoding: $0, as: UTF8.self) }
        guard let respond = responder.withLock({ $0 })?.respond else {
            return must(false, "the target was prepared")
        }
        guard lines.count >= 3 else { return }
        var headers = HTTPHeaders()
        for line in lines.dropFirst(3) {
            let parts: [Substring] = line.split(separator: ":", maxSplits: 1)
            guard parts.count == 2, parts[0].allSatisfy(\.isASCII) else { continue }
            headers.add(name: String(parts[0]), value: String(parts[1]))
        }
        let head = HTTPRequestHead(
            version: .http1_1, method: HTTPMethod(rawValue: lines[0]), uri: lines[1],
            headers: headers)
        let (status, body) = respond(head, Array(raw[2]))
        must(status != 500, "no request is an internal error")
        must(
            strstr(body, secret) == nil || strstr(lines.joined(), secret) != nil,
            "no secret is shown")
        if restricted.contains(String(lines[1].prefix { $0 != "?" })), head.method != .OPTIONS {
            must(status >= 400, "a stranger is refused")
        }
    }
}
