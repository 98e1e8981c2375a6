import AviaryCommandLine
import AviaryLoad
import TestSupport
import Testing

@Suite(.unit)
struct JSONObjectTests {
    @Test func `a nil field is left out unless it is marked as null`() {
        let missing: Int? = nil
        let present: Int? = 1
        let object: JSONObject = [
            "a": missing, "b": missing ?? JSONObject.null, "c": present ?? JSONObject.null,
        ]
        #expect(jsonLine(object) == #"{"b":null,"c":1}"#)
    }

    @Test func `the fields of several objects make one line with plain slashes`() {
        let object: JSONObject = ["path": "/a\n", "token": Int64.max]
        #expect(
            jsonLine(object.adding(nil, ["list": [true]]))
                == #"{"list":[true],"path":"/a\n","token":9223372036854775807}"#)
    }
}
