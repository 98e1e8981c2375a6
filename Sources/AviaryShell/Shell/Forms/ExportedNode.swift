import AviaryClient
import AviaryCommandLine
import AviaryText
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

    typealias Kind = ExportLine.Kind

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

    func target(below top: Path) -> String {
        if path == "/" { return top.description }
        return top == .root ? path : top.description + path
    }

    // MARK: From the tree

    /// Reads a subtree, parents first, skipping ephemeral nodes.
    @ShellActor
    static func read(_ shell: Shell, _ top: Path) async throws(ShellError) -> [ExportLine] {
        let paths = try await TreeWalk.paths(shell, top).filter {
            // Skip the system nodes under /zookeeper, which cannot be imported.
            top != .root || !$0.isWithin("/zookeeper")
        }
        var acls: [Path: [ACL]] = [:]
        var walk = Pipelined(paths) { [client = shell.client] in client.submit(.getACL($0)) }
        while let (path, acl) = try await walk.next() { acls[path] = acl.acl }
        var nodes: [ExportLine] = []
        var data = Pipelined(paths) { [client = shell.client] in client.submit(.getData($0)) }
        while let (path, node) = try await data.next() {
            guard let acl = acls[path], !node.stat.isEphemeral else { continue }
            nodes.append(
                ExportLine(
                    path, below: top, owner: NodeOwner(rawValue: node.stat.ephemeralOwner),
                    data: node.isNull ? nil : node.data, acl: acl,
                    createdChildren: node.stat.createdChildren))
        }
        return nodes
    }

    // MARK: From JSON

    /// Whether version 0.1 may have written the line.
    static func isOld(_ line: ArraySlice<UInt8>) -> Bool {
        !line.contains(Array("\"format\":".utf8))
    }

    /// - Parameter isOld: whether the line's file may be from version 0.1.
    /// - Throws: an error that describes the malformed line.
    init(_ line: ArraySlice<UInt8>, isOld: Bool) throws(ShellError) {
        let members: Members
        do {
            members = try JSONDecoder().decode(Members.self, from: Data(line))
        } catch {
            throw error as? ShellError ?? ShellError("this is not an object of JSON on one line")
        }
        (path, kind, acl, ttl) = (members.path, members.kind, members.acl, members.ttl)
        createdChildren = members.createdChildren
        let hasBase64 = isOld && members.hasOldKeys
        data = try members.bytes(isBase64: hasBase64)
        isDoubtful = hasBase64 && data.map { String(validating: $0, as: UTF8.self) == nil } ?? false
        if kind == .ttl && ttl == nil {
            throw ShellError("\"kind\" is ttl, and \"ttlMilliseconds\" is missing")
        }
    }
}

/// The members of one line of an export.
private struct Members: Decodable {
    private enum Key: CodingKey, CaseIterable {
        case path, kind, data, base64, acl, ttlMilliseconds, createdChildren
    }

    private struct AnyKey: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }

        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    let path: String
    var kind = ExportedNode.Kind.persistent
    var acl: [ACL]?
    let ttl: Int64?
    let createdChildren: Int64
    /// Whether the line has the keys that every line of version 0.1 had.
    let hasOldKeys: Bool
    private let text: String?
    private let base64: String?

    init(from decoder: any Decoder) throws {
        try Self.checkSpelling(of: decoder.container(keyedBy: AnyKey.self).allKeys)
        let all = try decoder.container(keyedBy: Key.self)
        guard let path = try? all.decode(String.self, forKey: .path), path.hasPrefix("/") else {
            throw ShellError("\"path\" is missing, or does not begin with /")
        }
        self.path = path
        if all.contains(.kind) { kind = try Self.kind(try? all.decode(String.self, forKey: .kind)) }
        func value<Value: Decodable>(_ key: Key, _ expected: String) throws(ShellError) -> Value? {
            do {
                return try all.decodeIfPresent(Value.self, forKey: key)
            } catch {
                throw ShellError("\"\(key.stringValue)\" is neither \(expected) nor null")
            }
        }
        text = try value(.data, "text in quotes")
        base64 = try value(.base64, "text in quotes")
        ttl = try value(.ttlMilliseconds, "a number without quotes")
        createdChildren = try value(.createdChildren, "a number without quotes") ?? 0
        guard (0...Int64(Int32.max)).contains(createdChildren) else {
            throw ShellError("\"createdChildren\" must be from 0 to \(Int32.max)")
        }
        if all.contains(.acl) {
            acl = try Self.acl((try? all.decode([[String]].self, forKey: .acl)) ?? [])
        }
        hasOldKeys = !all.contains(.base64) && all.contains(.kind) && all.contains(.acl)
    }

    /// Rejects known keys in other capitals, with spaces, or in the plural. Unknown keys are ignored, but ignoring
    /// "ACL" would create a node that is open to everyone.
    private static func checkSpelling(of keys: [AnyKey]) throws(ShellError) {
        for written in keys.map(\.stringValue).sorted() {
            let plain = written.lowercased().filter { !$0.isWhitespace }
            let meant = Key.allCases.map(\.stringValue).first {
                [$0.lowercased(), $0.lowercased() + "s"].contains(plain)
            }
            if let meant, meant != written {
                throw ShellError("\"\(written)\" must be written \"\(meant)\"")
            }
        }
    }

    private static func kind(_ word: String?) throws(ShellError) -> ExportedNode.Kind {
        guard let word else { throw ShellError("\"kind\" is no text") }
        if let kind = ExportedNode.Kind(rawValue: word) { return kind }
        let kinds = ExportedNode.Kind.allCases.map(\.rawValue).joined(separator: ", ")
        throw ShellError("\"kind\" is \"\(word)\" and must be one of \(kinds)")
    }

    private static func acl(_ entries: [[String]]) throws(ShellError) -> [ACL] {
        do {
            return try ACLText.list(exported: entries)
        } catch {
            throw ShellError("\"acl\" is refused: \(error.reason)")
        }
    }

    func bytes(isBase64: Bool) throws(ShellError) -> [UInt8]? {
        // If the text is not valid base64, it was written by hand and is used literally.
        if isBase64, let bytes = text.flatMap({ Base64.decode($0) }) { return bytes }
        let written = text.map { Array($0.utf8) }
        guard let base64 else { return written }
        guard let bytes = Base64.decode(base64) else {
            throw ShellError("\"base64\" is not base64")
        }
        if let written, written != bytes {
            throw ShellError(
                "\"data\" and \"base64\" are not the same; leave \"base64\" out to import the text")
        }
        return bytes
    }
}
