import AviaryRecipes
import Foundation
import TestSupport
import Testing

@Suite(.sessions)
struct JSONTests {
    private struct Everything: Codable, Hashable {
        enum Kind: String, Codable { case big, small }
        struct Nested: Codable, Hashable { var list: [Int?] }

        var text = "ä \"quoted\" \\ / \n \u{1f}"
        var yes = true
        var number = Int64.min
        var unsigned = UInt64.max
        var fraction = 0.1
        var kind = Kind.small
        var missing: Int?
        var nested = Nested(list: [1, nil, 3])
        var map = ["a": [1.5, -2]]
    }

    @Test func `a Codable value survives a round trip`() throws {
        let value = Everything()
        let text = try JSON(encoding: value).text
        #expect(try JSON(parsing: text).decode(as: Everything.self) == value)
    }

    @Test func `equal values are stored as equal bytes, with sorted keys`() throws {
        let text = try Codec.json.encode(["d": "/", "b": "é", "a": "", "c": "\n"])
        #expect(String(decoding: text, as: UTF8.self) == #"{"a":"","b":"é","c":"\n","d":"/"}"#)
    }

    @Test func `parsed JSON is written back unchanged`() throws {
        let text =
            #"{"b":1.50,"a":[true,null,12345678901234567890,1e-7],"b2":"\u001F\t\"é/","c":{}}"#
        #expect(String(decoding: try JSON(parsing: Array(text.utf8)).text, as: UTF8.self) == text)
    }

    @Test func `escapes are decoded, and whitespace is skipped`() throws {
        let text = " { \"a\" : [ \"\\ud83d\\ude00\\u00e9\\ud800\\/\" , -0.5e+3 ] }\r\n"
        let json = try JSON(parsing: Array(text.utf8))
        #expect(json == ["a": ["😀é\u{fffd}/", .number("-0.5e+3")]])
        #expect(json["a"] != nil && json["b"] == nil)
    }

    @Test(arguments: [
        "", "{", "[1,]", "{\"a\"}", "{\"a\":1,}", "01", "1.", "-", "tru", "\"", "\"\\x\"",
        "\"\\u12\"",
        "\"\n\"", "1 2", "[1 2]", "{1:2}", "nul", "+1", "'a'", "NaN",
    ])
    func `malformed JSON is refused`(text: String) {
        #expect(throws: JSONError.self) { try JSON(parsing: Array(text.utf8)) }
    }

    @Test(arguments: ["\u{feff}{\"a\":[1]}", "{\"a\":[1, ],\n}", "{\"a\":[1,,]}", "{\"a\":[,]}"])
    func `the codec accepts what JSONDecoder accepts`(text: String) {
        let expected = try? JSONDecoder().decode([String: [Int]].self, from: Data(text.utf8))
        #expect((try? Codec<[String: [Int]]>.json.decode(Array(text.utf8))) == expected)
    }

    @Test func `invalid UTF-8 and excessive nesting are refused`() {
        #expect(throws: JSONError.self) { try JSON(parsing: [0x22, 0xff, 0x22]) }
        let deep = [UInt8](repeating: UInt8(ascii: "["), count: 1_000_000)
        #expect(throws: JSONError.self) { try JSON(parsing: deep) }
    }

    @Test func `a type mismatch is reported with its coding path`() throws {
        let json: JSON = ["list": [1, "two"]]
        let error = #expect(throws: DecodingError.self) {
            try json.decode(as: [String: [Int]].self)
        }
        guard case .typeMismatch(_, let context)? = error else {
            Issue.record("another error: \(String(describing: error))")
            return
        }
        #expect(context.codingPath.map(\.stringValue) == ["list", "1"])
        #expect(throws: DecodingError.self) { try JSON.number("300").decode(as: UInt8.self) }
        #expect(throws: EncodingError.self) { try JSON(encoding: [Double.infinity]) }
    }
}
