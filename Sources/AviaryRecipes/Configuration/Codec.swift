import AviaryClient

/// Converts the values of a recipe to the data of a node, and back.
public struct Codec<Value: Sendable>: Sendable {
    public let encode: @Sendable (Value) throws -> [UInt8]
    public let decode: @Sendable ([UInt8]) throws -> Value

    public init(
        encode: @escaping @Sendable (Value) throws -> [UInt8],
        decode: @escaping @Sendable ([UInt8]) throws -> Value
    ) {
        self.encode = encode
        self.decode = decode
    }

    func readOrReport(_ node: CachedNode, to zk: ZooKeeper) -> Value? {
        do {
            return try decode(node.data)
        } catch {
            // The error is not logged, because it may quote the node's data, which may be secret.
            zk.notice("a value that cannot be decoded is skipped", about: node.path)
            return nil
        }
    }

    func read(_ node: CachedNode) throws(RecipeError) -> Value {
        do {
            return try decode(node.data)
        } catch {
            throw .unreadable(node.path, "\(error)")
        }
    }
}

extension Codec where Value == [UInt8] {
    /// A codec that passes the bytes through unchanged.
    public static var bytes: Codec { Codec(encode: { $0 }, decode: { $0 }) }
}

extension Codec where Value == String {
    /// Text as UTF-8, with U+FFFD for invalid bytes.
    public static var text: Codec {
        Codec(encode: { Array($0.utf8) }, decode: { String(decoding: $0, as: UTF8.self) })
    }
}

extension Codec where Value: Codable {
    /// JSON as `JSONEncoder` writes it, with sorted keys, and as `JSONDecoder` reads it.
    public static var json: Codec {
        Codec(
            encode: { try JSON.text(encoding: $0) },
            decode: { text in
                var parser = JSONParser(text, isLenient: true)
                return try parser.parseDocument().decode()
            })
    }
}
