extension JSON {
    /// Decodes a value of this type. Unknown members are ignored.
    ///
    /// - Throws: `DecodingError`, or any error from the type's `init(from:)`.
    public func decode<Value: Decodable>(as type: Value.Type = Value.self) throws -> Value {
        try ValueDecoder(json: self).decode(type)
    }
}

private struct ValueDecoder: Decoder, SingleValueDecodingContainer {
    let json: JSON
    var codingPath: [any CodingKey] = []
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
        guard case .object(let members) = json else { throw mismatch([String: Any].self) }
        return KeyedDecodingContainer(MemberDecoder(members: members, codingPath: codingPath))
    }

    func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
        guard case .array(let elements) = json else { throw mismatch([Any].self) }
        return ElementDecoder(elements: elements, codingPath: codingPath)
    }

    func singleValueContainer() -> any SingleValueDecodingContainer { self }

    func decodeNil() -> Bool { json == .null }

    func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        let value: Any? =
            switch type {
            case is Bool.Type: if case .bool(let value) = json { value } else { nil }
            case is String.Type: json.string
            case is Double.Type: if case .number(let digits) = json { Double(digits) } else { nil }
            case is Float.Type: if case .number(let digits) = json { Float(digits) } else { nil }
            case let type as any FixedWidthInteger.Type: json.integer(as: type)
            default: try json.foundationValue(of: type) ?? Value(from: self)
            }
        guard let value = value as? Value else { throw mismatch(type) }
        return value
    }

    private func mismatch(_ type: Any.Type) -> DecodingError {
        let description = "\(String(decoding: json.text.prefix(64), as: UTF8.self)) is no \(type)"
        return .typeMismatch(type, .init(codingPath: codingPath, debugDescription: description))
    }
}

extension JSON {
    /// Type-erased, for an integer type known only at run time.
    fileprivate func integer(as type: any FixedWidthInteger.Type) -> Any? {
        func read<Integer: FixedWidthInteger>(_ type: Integer.Type) -> Any? {
            let value: Integer? = integer(as: type)
            return value
        }
        return read(type)
    }
}

private struct MemberDecoder<Key: CodingKey>: KeyedDecodingContainerProtocol {
    let members: [JSON.Member]
    var codingPath: [any CodingKey]
    private let values: [String: JSON]

    init(members: [JSON.Member], codingPath: [any CodingKey]) {
        self.members = members
        self.codingPath = codingPath
        values = Dictionary(members.map { ($0.name, $0.value) }) { _, last in last }
    }

    var allKeys: [Key] { members.compactMap { Key(stringValue: $0.name) } }

    private func value(_ key: some CodingKey) -> JSON? {
        values[key.stringValue]
    }

    private func decoder(_ key: some CodingKey) throws -> ValueDecoder {
        guard let json = value(key) else {
            throw DecodingError.keyNotFound(
                key,
                .init(codingPath: codingPath, debugDescription: "\(key.stringValue) is missing"))
        }
        return ValueDecoder(json: json, codingPath: codingPath + [key])
    }

    func contains(_ key: Key) -> Bool { value(key) != nil }
    func decodeNil(forKey key: Key) throws -> Bool { try decoder(key).decodeNil() }

    func decode<Value: Decodable>(_ type: Value.Type, forKey key: Key) throws -> Value {
        try decoder(key).decode(type)
    }

    func nestedContainer<NestedKey>(
        keyedBy type: NestedKey.Type, forKey key: Key
    ) throws -> KeyedDecodingContainer<NestedKey> {
        try decoder(key).container(keyedBy: type)
    }

    func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
        try decoder(key).unkeyedContainer()
    }

    func superDecoder() throws -> any Decoder { try decoder(ElementKey(stringValue: "super")) }
    func superDecoder(forKey key: Key) throws -> any Decoder { try decoder(key) }
}

private struct ElementDecoder: UnkeyedDecodingContainer {
    let elements: [JSON]
    var codingPath: [any CodingKey]
    var currentIndex = 0

    var count: Int? { elements.count }
    var isAtEnd: Bool { currentIndex == elements.count }

    private func decoder() throws -> ValueDecoder {
        let path = codingPath + [ElementKey(intValue: currentIndex)]
        guard !isAtEnd else {
            throw DecodingError.valueNotFound(
                JSON.self, .init(codingPath: path, debugDescription: "the array is too short"))
        }
        return ValueDecoder(json: elements[currentIndex], codingPath: path)
    }

    mutating func decodeNil() throws -> Bool {
        let isNil = try decoder().decodeNil()
        if isNil { currentIndex += 1 }
        return isNil
    }

    mutating func decode<Value: Decodable>(_ type: Value.Type) throws -> Value {
        defer { currentIndex += 1 }
        return try decoder().decode(type)
    }

    mutating func nestedContainer<NestedKey>(
        keyedBy type: NestedKey.Type
    ) throws -> KeyedDecodingContainer<NestedKey> {
        defer { currentIndex += 1 }
        return try decoder().container(keyedBy: type)
    }

    mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
        defer { currentIndex += 1 }
        return try decoder().unkeyedContainer()
    }

    mutating func superDecoder() throws -> any Decoder {
        defer { currentIndex += 1 }
        return try decoder()
    }
}

/// A coding key for array indices and `super`, which have no key type of their own.
private struct ElementKey: CodingKey {
    let stringValue: String
    var intValue: Int?

    init(intValue: Int) {
        self.intValue = intValue
        stringValue = "\(intValue)"
    }

    init(stringValue: String) {
        self.stringValue = stringValue
    }
}
