import AviaryText

/// A JSON value for the admin server's responses, formatted like Apache's.
enum AdminJSON: Sendable {
    case null
    case bool(Bool)
    case integer(Int64)
    case double(Double)
    case string(String)
    /// Text that is JSON already.
    case encoded(String)
    case array([AdminJSON])
    /// A JSON object, whose keys are written in the given order.
    case object([(key: String, value: AdminJSON)])

    static func number(_ value: some BinaryInteger) -> AdminJSON {
        .integer(Int64(clamping: value))
    }
    static func texts(_ texts: [String]) -> AdminJSON { .array(texts.map { .string($0) }) }

    var text: String { text(.indented) }
    var line: String { text(.oneLine) }

    private func text(_ layout: JSONWriter.Layout) -> String {
        var writer = JSONWriter(layout)
        write(to: &writer)
        return String(decoding: writer.bytes, as: UTF8.self)
    }

    private func write(to writer: inout JSONWriter) {
        switch self {
        case .null: writer.addNull()
        case .bool(let value): writer.add(nil, value)
        case .integer(let value): writer.add(nil, value)
        case .double(let value): writer.add(literal: value.isFinite ? "\(value)" : "\"\(value)\"")
        case .string(let value): writer.add(nil, value)
        case .encoded(let text): writer.add(literal: text)
        case .array(let values):
            writer.beginArray()
            for value in values { value.write(to: &writer) }
            writer.endArray()
        case .object(let members):
            writer.beginObject()
            for (key, value) in members {
                writer.add(key: key)
                value.write(to: &writer)
            }
            writer.endObject()
        }
    }
}
