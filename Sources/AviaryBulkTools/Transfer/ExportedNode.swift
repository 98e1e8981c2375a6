import AviaryText
import AviaryWire
import FoundationEssentials

/// A node as `import` reads it from an `ExportLine`.
///
/// Lines written by hand need only `path` and `data`. Exports of version 0.1 have no `format`
/// member and put base64 in `data`.
struct ExportedNode {
    let path: String
    let kind: Kind
    let data: [UInt8]?
    /// Nil if the line has none.
    let acl: [ACL]?
    let ttl: Int64?
    /// The number of children ever created; 0 if it is unknown.
    let createdChildren: Int64
    /// Whether `data` was decoded as base64 but the result is not UTF-8, so it may have been plain
    /// text.
    let isDoubtful: Bool
    /// Whether `export` wrote the line, so that its ACL is a record, and not somebody's choice.
    let isExported: Bool

    typealias Kind = ExportLine.Kind

    /// What is wrong with a line.
    struct Problem: Error {
        let message: String

        init(_ message: String) { self.message = message }
    }

    private var mode: CreateMode {
        switch kind {
        case .persistent: .persistent
        case .container: .container
        case .ttl: .persistentWithTTL
        }
    }

    var attributes: WriteDryRun.Attributes {
        .init(acl: acl ?? ACL.openToAll, mode: mode, ttl: ttl.map { .milliseconds($0) })
    }

    func target(below top: Path) -> Path {
        if path == "/" { return top }
        return top == .root ? Path(path) : Path(top.bytes + path.utf8)
    }

    /// Whether version 0.1 may have written the line.
    static func isOld(_ line: ArraySlice<UInt8>) -> Bool {
        !line.contains(Array("\"format\":".utf8))
    }

    /// - Parameter isOld: whether the line's file may be from version 0.1.
    /// - Throws: an error that describes the malformed line.
    init(_ line: ArraySlice<UInt8>, isOld: Bool, _ decoder: JSONDecoder = JSONDecoder())
        throws(Problem)
    {
        let members: Members
        do {
            members = try decoder.decode(Members.self, from: Data(line))
        } catch {
            throw error as? Problem ?? Problem("this is not an object of JSON on one line")
        }
        (path, kind, acl, ttl) = (members.path, members.kind, members.acl, members.ttl)
        createdChildren = members.createdChildren
        let hasBase64 = isOld && members.hasOldKeys
        isExported = members.hasFormat || hasBase64
        data = try members.bytes(isBase64: hasBase64)
        isDoubtful = hasBase64 && data.map { String(validating: $0, as: UTF8.self) == nil } ?? false
        if kind == .ttl && ttl == nil {
            throw Problem("\"kind\" is ttl, and \"ttlMilliseconds\" is missing")
        }
    }
}

/// The members of one line of an export.
private struct Members: Decodable {
    typealias Problem = ExportedNode.Problem

    /// Any key, so that one container serves both to decode and to find misspelled keys.
    private struct Key: CodingKey, ExpressibleByStringLiteral {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringLiteral: String) { stringValue = stringLiteral }
        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    private static let knownKeys = [
        "path", "kind", "data", "base64", "acl", "ttlMilliseconds", "createdChildren",
    ]

    let path: String
    var kind = ExportedNode.Kind.persistent
    var acl: [ACL]?
    let ttl: Int64?
    let createdChildren: Int64
    /// Whether the line has the keys that every line of version 0.1 had.
    let hasOldKeys: Bool
    let hasFormat: Bool
    private let text: String?
    private let base64: String?

    init(from decoder: any Decoder) throws {
        let all = try decoder.container(keyedBy: Key.self)
        let keys = all.allKeys.map(\.stringValue)
        try Self.checkSpelling(of: keys)
        guard let path = try? all.decode(String.self, forKey: "path"), path.hasPrefix("/") else {
            throw Problem("\"path\" is missing, or does not begin with /")
        }
        self.path = path
        if keys.contains("kind") {
            kind = try Self.kind(try? all.decode(String.self, forKey: "kind"))
        }

        func value<Value>(_ key: Key, _ expected: String, _ decode: (Key) throws -> Value?)
            throws(Problem) -> Value?
        {
            guard keys.contains(key.stringValue) else { return nil }
            do {
                return try decode(key)
            } catch {
                throw Problem("\"\(key.stringValue)\" is neither \(expected) nor null")
            }
        }
        func string(_ key: Key) throws(Problem) -> String? {
            try value(key, "text in quotes") { try all.decodeIfPresent(String.self, forKey: $0) }
        }
        func number(_ key: Key) throws(Problem) -> Int64? {
            try value(key, "a number without quotes") {
                try all.decodeIfPresent(Int64.self, forKey: $0)
            }
        }
        text = try string("data")
        base64 = try string("base64")
        ttl = try number("ttlMilliseconds")
        createdChildren = try number("createdChildren") ?? 0
        guard (0...Int64(Int32.max)).contains(createdChildren) else {
            throw Problem("\"createdChildren\" must be from 0 to \(Int32.max)")
        }

        if keys.contains("acl") {
            acl = try Self.acl((try? all.decode(ExportedACL.self, forKey: "acl"))?.entries ?? [])
        }
        hasFormat = keys.contains("format")
        hasOldKeys = !keys.contains("base64") && keys.contains("kind") && keys.contains("acl")

        // A missing value would be written as null, which erases that of an existing node.
        guard keys.contains("data") || base64 != nil else {
            throw Problem("\"data\" is missing; write the node's value there, or null for none")
        }
        try Self.checkIsComplete(all)
    }

    /// The console counts what its export lacks. Ephemeral nodes are in no export, and a missing password
    /// hash shows in its own line.
    private static func checkIsComplete(_ all: KeyedDecodingContainer<Key>) throws(Problem) {
        guard all.contains("omitted"),
            let omitted = try? all.nestedContainer(keyedBy: Key.self, forKey: "omitted"),
            omitted.contains("unreadable"),
            (try? omitted.decode(Int.self, forKey: "unreadable")) != 0
        else { return }
        throw Problem(
            "this export lacks nodes that its login could not read; export again with one that can, "
                + "or remove \"omitted\" from this line to import the rest")
    }

    /// Rejects known keys in other capitals, with spaces, or in the plural. Unknown keys are ignored, but ignoring
    /// "ACL" would create a node that is open to everyone.
    private static func checkSpelling(of keys: [String]) throws(Problem) {
        for written in keys.filter({ $0 != "format" && !knownKeys.contains($0) }).sorted() {
            let plain = written.lowercased().filter { !$0.isWhitespace }
            let meant = knownKeys.first {
                [$0.lowercased(), $0.lowercased() + "s"].contains(plain)
            }
            if let meant {
                throw Problem("\"\(written)\" must be written \"\(meant)\"")
            }
        }
    }

    private static func kind(_ word: String?) throws(Problem) -> ExportedNode.Kind {
        guard let word else { throw Problem("\"kind\" is no text") }
        if let kind = ExportedNode.Kind(rawValue: word) { return kind }
        let kinds = ExportedNode.Kind.allCases.map(\.rawValue).joined(separator: ", ")
        throw Problem("\"kind\" is \"\(word)\" and must be one of \(kinds)")
    }

    private static func acl(_ entries: [[String]]) throws(Problem) -> [ACL] {
        do {
            return try ExportedACL(entries: entries).parsed()
        } catch {
            throw Problem("\"acl\" is refused: \(error.reason)")
        }
    }

    func bytes(isBase64: Bool) throws(Problem) -> [UInt8]? {
        // If the text is not valid base64, it was written by hand and is used literally.
        if isBase64, let bytes = text.flatMap({ Base64.decode($0) }) { return bytes }
        let written = text.map { Array($0.utf8) }
        guard let base64 else { return written }
        guard let bytes = Base64.decode(base64) else {
            throw Problem("\"base64\" is not base64")
        }
        if let written, written != bytes {
            throw Problem(
                "\"data\" and \"base64\" are not the same; leave \"base64\" out to import the text")
        }
        return bytes
    }
}
