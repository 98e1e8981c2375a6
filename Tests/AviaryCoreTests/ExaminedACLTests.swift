import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct ExaminedACLTests {
    private static let access = AccessControl(ServerSettings(), Authentication(digest: nil))

    private static func permits(_ list: [ACL], from host: ByteString) -> Bool {
        access.permits(ExaminedACL(list), .read, [Identity(scheme: "ip", id: host)])
    }

    @Test(arguments: [
        ("10.0.0.1", "10.0.0.1", "10.0.0.0"), ("10.1.2.3/8", "10.255.255.255", "11.0.0.0"),
        ("10.0.0.128/25", "10.0.0.255", "10.0.0.127"), ("010.0.0.001", "10.0.0.1", "8.0.0.1"),
        ("0.0.0.0/0", "255.255.255.255", "0:0:0:0:0:0:0:1"),
        ("::/0", "ff:0:0:0:0:0:0:1", "0.0.0.0"),
        ("::1", "0:0:0:0:0:0:0:1", "1:0:0:0:0:0:0:0"),
        ("1::", "1:0:0:0:0:0:0:0", "0:0:0:0:0:0:0:1"),
        ("FE80::/10", "febf:0:0:0:0:0:0:1", "fec0:0:0:0:0:0:0:1"),
        ("1:2::7:8/127", "1:2:0:0:0:0:7:9", "1:2:0:0:0:0:7:a"),
        ("1:2:3:4:5:6:7::", "1:2:3:4:5:6:7:0", "0:1:2:3:4:5:6:7"),
        ("a00:1::/32", "a00:1:0:0:0:0:0:0", "10.0.0.1"),
    ])
    func `a range admits the addresses inside it, and none outside`(
        range: ByteString, inside: ByteString, outside: ByteString
    ) {
        let list = [ACL(.write, "ip", outside), ACL(.read, "ip", range)]
        #expect(Self.permits(list, from: inside))
        #expect(!Self.permits(list, from: outside))
    }

    @Test(arguments: [
        "", "host", "10.0.0", "10.0.0.1.", "10.0.0.256", "10.0.0.99999999999", "10..0.1",
        "10.0.0.1/",
        "10.0.0.1/33", "10.0.0.1/-1", "10.0.0.1/8/8", "::1/129", ":", ":1", "1:", ":::", "1:::2",
        "1::2::3", "::00001", "::g", "1:2:3:4:5:6:7", "1:2:3:4:5:6:7:8:9", "1:2:3:4:5:6:7:8::",
        "::ffff:10.0.0.1", "fe80::1%eth0",
    ])
    func `a malformed range is refused in a request, and matches nobody in a stored list`(
        range: ByteString
    ) {
        let list = [ACL(.all, "ip", range)]
        let harness = CoreHarness()
        #expect(harness.keeperClient().refusal(of: .create("/a", acl: list)) == .invalidACL)
        #expect(!Self.permits(list, from: "10.0.0.1"))
        #expect(Self.permits(list + [ACL(.read, "ip", "10.0.0.1")], from: "10.0.0.1"))
    }

    @Test func `a list that a file brought into the tree is still validated in a request`() {
        var tree = DataTree(hashSeed: 1, extendedTypes: false)
        let entry = ACL(.all, "ip", "10.0.0.1")
        let (malformed, repeated) = ([ACL(.all, "ip", "host")], [entry, entry])
        let disabled = [ACL(.all, "digest", "user:hash")]
        for (index, list) in [malformed, repeated, disabled].enumerated() {
            tree.load(path: Array("/\(index)".utf8), data: [], acl: list, stat: StatPersisted())
        }

        let known = [malformed, repeated, disabled].map { tree.examine($0) }
        #expect(throws: ZooKeeperError.invalidACL) {
            try Self.access.replacement(of: known[0], for: [])
        }
        #expect(throws: ZooKeeperError.invalidACL) {
            try Self.access.replacement(of: known[2], for: [])
        }
        #expect((try? Self.access.replacement(of: known[1], for: [])) == [entry])
    }

    @Test func `a list is examined again only after many others`() {
        var examiner = ACLExaminer()
        let table = ACLTable()
        func examine(_ number: Int) -> ExaminedACL {
            let list = (0..<3).map { ACL(.all, "ip", ByteString("\($0)::\(number)")) }
            let acl = examiner.examine(list, besides: table)
            #expect(acl.list == list)
            return acl
        }

        let first = (0..<400).map(examine)
        #expect((0..<400).allSatisfy { examine($0) === first[$0] })

        for number in 400..<900 { _ = examine(number) }
        #expect(examine(0) !== first[0])
        #expect(examine(0) == first[0])
    }
}
