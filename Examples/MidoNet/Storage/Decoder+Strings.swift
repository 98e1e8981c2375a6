extension Decoder {
    /// Decodes a value that is stored as its description.
    ///
    /// - Parameter kind: what the string should be, for the error message.
    func parseString<Value>(as kind: String, _ parse: (String) -> Value?) throws -> Value {
        guard let value = parse(try String(from: self)) else {
            throw DecodingError.dataCorrupted(
                .init(codingPath: codingPath, debugDescription: "not \(kind)"))
        }
        return value
    }
}
