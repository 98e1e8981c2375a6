import TestSupport
import Testing

@testable import AviaryAdmin

@Suite(.sessions)
struct JSONTests {
    private let value = AdminJSON.object([
        ("a", .array([.number(1), .object([("b", .string("x\n"))])])), ("c", .array([])),
        ("d", .object([])), ("e", .null),
    ])

    @Test func `pretty-printed JSON has Apache's layout`() {
        #expect(
            value.text == #"""
                {
                  "a" : [ 1, {
                    "b" : "x\n"
                  } ],
                  "c" : [ ],
                  "d" : { },
                  "e" : null
                }
                """#)
    }

    @Test func `compact JSON is one line, with newlines escaped`() {
        #expect(value.line == #"{"a":[1,{"b":"x\u000a"}],"c":[],"d":{},"e":null}"#)
    }
}
