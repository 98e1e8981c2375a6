import AviaryCore
import AviarySystem
import AviaryWire
import NIOHTTP1

/// Finds the readable nodes of a subtree whose name or data contains a text, ignoring ASCII case.
struct TreeSearch: Sendable {
    private static let maximumTextBytes = 256
    private static let maximumMatches = 200
    private static let maximumMilliseconds: Int64 = 10_000
    /// How many bytes of data to show before and after a match.
    private static let contextBytes = 40

    private let wanted: [UInt8]

    init(_ text: String) throws(AdminResponse) {
        guard (1...Self.maximumTextBytes).contains(text.utf8.count) else {
            throw .error("Search for a text of 1 to \(Self.maximumTextBytes) bytes.", .badRequest)
        }
        wanted = text.utf8.map(Self.lowercased)
    }

    /// Runs the search. This is slow, but holds no lock.
    func response(in branch: TreeBranch) -> AdminResponse {
        let deadline = Clock.now.monotonicMilliseconds + Self.maximumMilliseconds
        var matches: [(path: Path, excerpt: String?)] = []
        var searched = 0
        var limit: String?
        let unreadable = branch.walk { path, node in
            if Clock.now.monotonicMilliseconds > deadline {
                limit = "time"
                return .stop
            }
            let nameStart = (path.bytes.lastIndex(of: UInt8(ascii: "/")) ?? 0) + 1
            let excerpt = node.data.flatMap(excerpt)
            if excerpt != nil || firstMatch(in: path.bytes, from: nameStart) != nil {
                if matches.count == Self.maximumMatches {
                    limit = "matches"
                    return .stop
                }
                matches.append((path, excerpt))
            }
            searched += 1
            return .descend
        }
        let list = matches.sorted { $0.path < $1.path }.map { path, excerpt in
            AdminJSON.object([
                ("path", .string("\(path)")), ("excerpt", excerpt.map { .string($0) } ?? .null),
            ])
        }
        return .json(
            .object([
                ("matches", .array(list)), ("searched", .number(searched)),
                ("unreadable", .number(unreadable)), ("limit", limit.map { .string($0) } ?? .null),
            ]))
    }

    private func excerpt(of data: [UInt8]) -> String? {
        guard let match = firstMatch(in: data, from: 0) else { return nil }
        let range = (match - Self.contextBytes..<match + wanted.count + Self.contextBytes)
            .clamped(to: data.indices)
        return (range.lowerBound > 0 ? "…" : "") + String(decoding: data[range], as: UTF8.self)
            + (range.upperBound < data.count ? "…" : "")
    }

    private func firstMatch(in bytes: [UInt8], from first: Int) -> Int? {
        var start = first
        while start + wanted.count <= bytes.count {
            var length = 0
            while length < wanted.count, Self.lowercased(bytes[start + length]) == wanted[length] {
                length += 1
            }
            if length == wanted.count { return start }
            start += 1
        }
        return nil
    }

    private static func lowercased(_ byte: UInt8) -> UInt8 {
        byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte
    }
}
