import AviaryClient
import TestSupport
import Testing
import Zab

@testable import AviaryTools

@Suite(.unit)
struct MemberLocatorTests {
    /// The lines of members 1 and 2, the address of member 1, and where member 2 is looked for.
    @Test(arguments: [
        ("a:2888:3888", "b:2888:3888", "tls a:2281", "tls b:2281?"),
        ("a:2888:3888;2181", "b:2888:3888;2182", "a:2181", "b:2182"),
        ("a:2888:3888;2181", "b:2888:3888;2181", "tls a:2281", "tls b:2281?, b:2181"),
        ("a:2888:3888;127.0.0.1:2181", "b:2888:3888;127.0.0.1:2181", "127.0.0.1:2181", "b:2181?"),
        ("a:2888:3888", "a:2889:3889", "tls a:2281", "tls a:2282?"),
        ("a:2888:3888", "a:2889:3889", "a:2181", ""),
        ("127.0.0.1:1:2", "127.0.0.2:3:4", "127.0.0.1:2181", ""),
        ("127.0.0.1:1:2", "127.0.0.1:3:4;127.0.0.1:2182", "127.0.0.1:2181", "127.0.0.1:2182"),
        ("a:2888:3888;2181", "0.0.0.0:2888:3888;2181", "b:2181", "b:2181"),
    ])
    func `a member is looked for only at addresses that can be its own`(
        first: String, second: String, source: String, expected: String
    ) throws {
        let members = try ["1=\(first)", "2=\(second)"].map(
            EnsembleConfiguration.Member.init(line:))
        let locator = MemberLocator(
            configuration: EnsembleConfiguration(members: members),
            source: try ConnectString(source.replacing("tls ", with: "")).hosts[0],
            isEncrypted: source.hasPrefix("tls"))
        let found = locator.endpoints(of: members[1]).map {
            ($0.isEncrypted ? "tls " : "") + "\($0.host)" + ($0.isGuess ? "?" : "")
        }
        #expect(found.joined(separator: ", ") == expected)
    }
}
