import AviaryClient
import AviaryText
import TestSupport
import Testing

@testable import AviaryBulkTools

@Suite(.unit)
struct ExportedNodeTests {
    private func node(_ line: String) throws(ExportedNode.Problem) -> ExportedNode {
        let bytes = Array(line.utf8)[...]
        return try ExportedNode(bytes, isOld: ExportedNode.isOld(bytes))
    }

    @Test(
        arguments: ["", "a\0b", "\u{feff}x", "\"\\\n\t\u{7f}", "🐦e\u{301}"].map { Array($0.utf8) }
            + [[0xff, 0]])
    func `any data survives an export and an import`(data: [UInt8]) throws {
        #expect(try node(#"{"path":"/a","base64":"\#(Base64.encode(data))"}"#).data == data)
        let original = ExportLine(
            "/a", below: .root, owner: .none, data: data, acl: ACL.openToAll, createdChildren: 0)
        let line = String(decoding: original.json(), as: UTF8.self)
        #expect(try node(line).data == data)

        let ofVersion01 =
            #"{"path":"/a","kind":"persistent","data":"\#(Base64.encode(data))","acl":[["r","world","anyone"]]}"#
        #expect(try node(ofVersion01).data == data)
    }

    @Test func `an identity may contain commas`() throws {
        let acl = try node(#"{"path":"/","data":"","acl":[["r","x509","CN=app,O=orders"]]}"#).acl
        #expect(acl == [ACL(.read, "x509", "CN=app,O=orders")])
    }

    @Test(arguments: [
        ("[]", "not an object"), (#"{"path":"a"}"#, "begin with /"),
        (#"{"path":"/","data":1}"#, "neither text"),
        (#"{"path":"/","acl":null}"#, "not a list"),
        (#"{"path":"/","acl":[["r","world"]]}"#, "not a list"),
        (#"{"path":"/","data":"","kind":"ttl"}"#, #""ttlMilliseconds" is missing"#),
        (#"{"path":"/","base64":null}"#, #""data" is missing"#),
        (#"{"path":"/","value":"a"}"#, #""data" is missing"#),
        (#"{"path":"/","kind":"x"}"#, "must be one of"),
        (#"{"path":"/","data":"a","base64":"Yg=="}"#, "not the same"),
        (#"{"path":"/","x":"# + String(repeating: "[", count: 100_000), "not an object"),
    ])
    func `an invalid line is refused with its reason`(line: String, reason: String) {
        #expect(
            #expect(throws: ExportedNode.Problem.self) { try node(line) }?.message.contains(reason)
                == true)
    }
}
