import Testing

@testable import AviaryAdmin

struct JSONTests {
    private let value = JSON.object([
        ("a", .array([.number(1), .object([("b", .string("x\n"))])])), ("c", .array([])),
        ("d", .object([])), ("e", .null),
    ])

    @Test func `answers are laid out as Apache's`() {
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

    @Test func `an event is one line`() {
        #expect(value.line == #"{"a":[1,{"b":"x\u000a"}],"c":[],"d":{},"e":null}"#)
    }
}
