import AviaryRecipes
import AviaryText

/// An input is any text.
func fuzzJSON(_ bytes: [UInt8]) {
    let text = String(decoding: bytes, as: UTF8.self)
    for layout in [JSONWriter.Layout.oneLine, .indented] {
        var writer = JSONWriter(layout)
        writer.add(nil, text)
        must((try? JSON(parsing: writer.bytes))?.string == text, "any string is written as JSON")
    }
    guard let value = try? JSON(parsing: bytes) else { return }
    must((try? JSON(parsing: value.text)) == value, "a value is read as it was written")
}
