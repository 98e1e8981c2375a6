extension JSON {
    /// Encodes a value.
    ///
    /// - Throws: `EncodingError` for a number that JSON cannot represent, or any error from the
    ///   value's `encode(to:)`.
    public init(encoding value: some Encodable) throws {
        let target = EncodedValue()
        try ValueEncoder(target: target).encode(value)
        self = target.json
    }
}

/// A partially encoded value, to which encoding containers can add in any order.
private final class EncodedValue {
    enum Content {
        case nothing
        case value(JSON)
        case array
        case object
    }

    var content = Content.nothing
    private(set) var elements: [EncodedValue] = []
    private var members: [(name: String, value: EncodedValue)] = []
    private var membersByName: [String: EncodedValue] = [:]

    var json: JSON {
        switch content {
        case .value(let value): value
        case .array: .array(elements.map(\.json))
        case .nothing, .object: .object(members.map { JSON.Member($0.name, $0.value.json) })
        }
    }

    func append() -> EncodedValue {
        let element = EncodedValue()
        content = .array
        elements.append(element)
        return element
    }

    func member(_ name: String) -> EncodedValue {
        content = .object
        if let value = membersByName[name] { return value }
        let value = EncodedValue()
        members.append((name, value))
        membersByName[name] = value
        return value
    }
}

private struct ValueEncoder: Encoder, SingleValueEncodingContainer {
    let target: EncodedValue
    var codingPath: [any CodingKey] = []
    var userInfo: [CodingUserInfoKey: Any] { [:] }

    func container<Key>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
        if case .nothing = target.content { target.content = .object }
        return KeyedEncodingContainer(MemberEncoder(target: target, codingPath: codingPath))
    }

    func unkeyedContainer() -> any UnkeyedEncodingContainer {
        if case .nothing = target.content { target.content = .array }
        return ElementEncoder(target: target, codingPath: codingPath)
    }

    func singleValueContainer() -> any SingleValueEncodingContainer { self }

    func encodeNil() { target.content = .value(.null) }

    func encode(_ value: some Encodable) throws {
        switch value {
        case let value as Bool: target.content = .value(.bool(value))
        case let value as String: target.content = .value(.string(value))
        case let value as any FixedWidthInteger: target.content = .value(.number("\(value)"))
        case let value as Double: target.content = .value(try number(value, value.isFinite))
        case let value as Float: target.content = .value(try number(value, value.isFinite))
        default:
            guard let json = JSON(foundationValue: value) else { return try value.encode(to: self) }
            target.content = .value(json)
        }
    }

    private func number(_ value: some Encodable, _ isFinite: Bool) throws -> JSON {
        if isFinite { return .number("\(value)") }
        throw EncodingError.invalidValue(
            value, .init(codingPath: codingPath, debugDescription: "not a finite number"))
    }
}

private struct MemberEncoder<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let target: EncodedValue
    var codingPath: [any CodingKey]

    private func encoder(_ key: some CodingKey) -> ValueEncoder {
        ValueEncoder(target: target.member(key.stringValue), codingPath: codingPath + [key])
    }

    func encodeNil(forKey key: Key) { encoder(key).encodeNil() }
    func encode(_ value: some Encodable, forKey key: Key) throws { try encoder(key).encode(value) }

    func nestedContainer<NestedKey>(
        keyedBy type: NestedKey.Type, forKey key: Key
    ) -> KeyedEncodingContainer<NestedKey> {
        encoder(key).container(keyedBy: type)
    }

    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer {
        encoder(key).unkeyedContainer()
    }

    func superEncoder() -> any Encoder { encoder(ElementKey(name: "super")) }
    func superEncoder(forKey key: Key) -> any Encoder { encoder(key) }
}

private struct ElementEncoder: UnkeyedEncodingContainer {
    let target: EncodedValue
    var codingPath: [any CodingKey]

    var count: Int {
        target.elements.count
    }

    private func encoder() -> ValueEncoder {
        let key = ElementKey(index: count)
        return ValueEncoder(target: target.append(), codingPath: codingPath + [key])
    }

    func encodeNil() { encoder().encodeNil() }
    func encode(_ value: some Encodable) throws { try encoder().encode(value) }

    func nestedContainer<NestedKey>(
        keyedBy type: NestedKey.Type
    ) -> KeyedEncodingContainer<NestedKey> {
        encoder().container(keyedBy: type)
    }

    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { encoder().unkeyedContainer() }
    func superEncoder() -> any Encoder { encoder() }
}

/// A coding key for array indices and `super`, which have no key type of their own.
struct ElementKey: CodingKey {
    let stringValue: String
    let intValue: Int?

    init(index: Int) {
        intValue = index
        stringValue = "\(index)"
    }

    init(name: String) {
        intValue = nil
        stringValue = name
    }

    init?(intValue: Int) { self.init(index: intValue) }
    init?(stringValue: String) { self.init(name: stringValue) }
}
