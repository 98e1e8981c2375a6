/// A command's report for `--json`: a dictionary of `Encodable` values of any types.
///
/// A field whose value is nil is left out. Write `value ?? JSONObject.null` to keep it.
package struct JSONObject: Encodable, ExpressibleByDictionaryLiteral {
    /// Lets a dictionary encode an existential, which is not `Encodable` itself.
    private struct Field: Encodable {
        let value: any Encodable

        func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
    }

    private var fields: [String: any Encodable] = [:]

    package static var null: any Encodable { Never?.none }

    package init(dictionaryLiteral elements: (String, (any Encodable)?)...) {
        for (key, value) in elements { fields[key] = value }
    }

    package subscript(key: String) -> (any Encodable)? {
        get { fields[key] }
        set { fields[key] = newValue }
    }

    /// This object's fields, and those of the `others` that are not nil.
    package func adding(_ others: JSONObject?...) -> JSONObject {
        var all = self
        for case let other? in others { all.fields.merge(other.fields) { $1 } }
        return all
    }

    package func encode(to encoder: any Encoder) throws {
        try fields.mapValues(Field.init).encode(to: encoder)
    }
}
