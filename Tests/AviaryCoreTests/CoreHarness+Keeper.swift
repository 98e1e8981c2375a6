import AviaryWire
import NIOCore

@testable import AviaryCore

/// An operation's type and body, for a request of its own or for a part of a multi.
struct Part {
    let code: OpCode
    private(set) var body = ByteBuffer()

    init(_ code: OpCode, _ write: (inout ByteBuffer) -> Void) {
        self.code = code
        write(&body)
    }

    /// A delete, a check or one of their relatives. For removeRecursive the number is the limit.
    init(_ code: OpCode, _ path: String, _ number: Int32 = -1) {
        self.init(code) { $0.writeVersion(path, number) }
    }

    static func create(
        _ path: String, _ data: String = "", as code: OpCode = .create, flags: Int32 = 0,
        acl: [ACL] = ACL.openToAll
    ) -> Part {
        Part(code) { $0.writeCreate(path, data, acl: acl, flags: flags) }
    }

    static func ensure(_ path: String, _ data: String = "", flags: Int32 = 0) -> Part {
        create(path, data, as: .createIfNotExists, flags: flags)
    }

    static func read(_ code: OpCode, _ path: String, watch: Bool = false) -> Part {
        Part(code) { $0.writeRead(path, watch: watch) }
    }

    /// - Parameter options: the watch flag, the filter and, for a listing with details, two more flags.
    static func list(_ path: String, _ options: UInt8...) -> Part {
        Part(options.count == 2 ? .filteredList : .listWithStatAndData) {
            $0.writeText(path)
            $0.writeBytes(options)
        }
    }

    static func multi(_ parts: [Part], as code: OpCode = .multi) -> Part {
        Part(code) { buffer in
            for part in parts {
                MultiHeader(type: part.code.rawValue, done: false, error: -1).write(to: &buffer)
                buffer.writeImmutableBuffer(part.body)
            }
            MultiHeader.end.write(to: &buffer)
        }
    }
}

extension CoreHarness {
    /// A client that has read the feature flags first, as ClickHouse does.
    func keeperClient(host: ByteString = "127.0.0.1") -> TestClient {
        let client = client(host: host)
        precondition(client.featureFlags() == [0xfe, 0x60], "the extensions are announced")
        return client
    }
}

extension TestClient {
    func featureFlags() -> [UInt8]? { get("/keeper/feature_flags")?.data }

    func send(_ part: Part) { send(part.code) { $0.writeImmutableBuffer(part.body) } }

    func ask(_ part: Part) -> Reply? {
        send(part)
        return replies().last
    }

    /// The error of the request; nil if it succeeded. A missing reply counts as `connectionLoss`.
    @discardableResult
    func refusal(of part: Part) -> ZooKeeperError? {
        guard let reply = ask(part) else { return .connectionLoss }
        return ZooKeeperError(rawValue: reply.error)
    }

    func make(_ paths: String...) {
        for path in paths { precondition(create(path, path)?.error == 0, "\(path) is created") }
    }

    func has(_ path: String) -> Bool { exists(path)?.error == 0 }
}

extension TestClient.Reply {
    var hex: String { Hexadecimal.encode(body).description }

    /// The body of a listWithStatAndData.
    var list: ListReply? {
        var reader = JuteReader(body.raw)
        let list = try? ListReply(from: &reader)
        return reader.remaining == 0 ? list : nil
    }

    /// The names at the start of the body, sorted.
    var names: [ByteString]? {
        var reader = JuteReader(body.raw)
        return (try? reader.readStrings())?.sorted()
    }
}

/// Hexadecimal digits without the blanks between them.
func hex(_ pieces: String...) -> String { pieces.joined().filter { $0 != " " } }
