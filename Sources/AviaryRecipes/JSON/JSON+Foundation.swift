#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// Conversions for the Foundation types that `JSONEncoder` and `JSONDecoder` treat specially, using
/// the same representations.
extension JSON {
    init?(foundationValue value: some Encodable) {
        switch value {
        case let url as URL: self = .string(url.absoluteString)
        case let data as Data: self = .string(data.base64EncodedString())
        case let decimal as Decimal where decimal.isFinite: self = .number(decimal.description)
        default: return nil
        }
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
