import AviaryRecipes
import AviaryText

/// An input is any text.
func fuzzJSON(_ bytes: [UInt8]) {
    let members = JSONReader.object(bytes[...])
    guard let value = try? JSON(parsing: bytes) else { return }
    must((try? JSON(parsing: value.text)) == value, "a value is read as it was written")
    for case (let name, .string(let text)) in members ?? [:] {
        must(value[name]?.string == text, "both parsers read the same strings")
    }
}
