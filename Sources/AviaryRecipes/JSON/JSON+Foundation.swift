#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

extension JSON {
    /// Encodes a value as `JSONEncoder` does, with the members of objects sorted by name.
    ///
    /// - Throws: `EncodingError` for a number that JSON cannot represent, or any error from the
    ///   value's `encode(to:)`.
    public init(encoding value: some Encodable) throws {
        try self.init(parsing: Self.text(encoding: value))
    }

    /// Keys are sorted because a write whose reply was lost is recognized by its bytes.
    static func text(encoding value: some Encodable) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return Array(try encoder.encode(value))
    }

    /// Converts the JSON to a `URL`, `Data` or `Decimal`. Returns nil for other types, and for JSON
    /// that should be left to the type's own `Decodable` implementation.
    func foundationValue(of type: Any.Type) -> Any? {
        switch self {
        case .string(let text) where type == URL.self: URL(string: text)
        case .string(let text) where type == Data.self: Data(base64Encoded: text)
        case .number(let digits) where type == Decimal.self: Decimal(string: digits)
        default: nil
        }
    }
}
