import AviaryWire
import Foundation
import TestSupport
import Testing

@testable import AviaryServer
@testable import AviarySystem
@testable import AviaryText

@Suite(.sessions)
struct TextTests {
    @Test(arguments: [
        ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="),
        ("fooba", "Zm9vYmE="), ("foobar", "Zm9vYmFy"),
    ])
    func `base64 matches the test vectors of RFC 4648`(plain: String, encoded: String) {
        #expect(Base64.encode(Array(plain.utf8)).description == encoded)
        #expect(Base64.decode(encoded) == Array(plain.utf8))
    }

    @Test(arguments: [
        "Zg", "Zg=", "====", "Zm9v=", "Zm9v====", "Zg==Zg==", "AA=A", "Zm8=\n", "-_-_",
    ])
    func `base64 with wrong padding or other characters is refused`(text: String) {
        #expect(Base64.decode(text) == nil)
    }

    @Test(arguments: [
        ("%2Fa%c3%a9", "/aé"), ("[é]%20", "[é] "), ("100%", "100%"), ("%zz%41%4", "%zzA%4"),
        ("%FF", "\u{fffd}"),
    ])
    func `valid percent escapes are decoded, whatever is beside them`(text: String, decoded: String)
    {
        #expect(text.percentDecoded == decoded)
    }

    @Test(arguments: [
        ("a*c", "abbc", true), ("a*c", "abcd", false), ("*", ".a", true), ("caf?", "café", true),
        ("[bc]", "c", true), ("[bc]", "a", false), ("a[[]1]", "a[1]", true),
        (#"a\b"#, #"a\b"#, true),
    ])
    func `a pattern matches by character`(pattern: String, name: String, matches: Bool) {
        #expect(Glob.matches(name, pattern: pattern) == matches)
    }

    @Test func `an HTTP date has the format of RFC 9110`() {
        #expect(
            Timestamp(milliseconds: 1_793_499_057_999).httpText == "Sun, 01 Nov 2026 02:10:57 GMT")
    }

    @Test(
        arguments: [
            (0, "Thu Jan 01 00:00:00 UTC 1970"), (951_782_400_000, "Tue Feb 29 00:00:00 UTC 2000"),
            (1_795_225_446_000, "Sat Nov 21 01:44:06 UTC 2026"),
        ] as [(Int64, String)])
    func `dates are written as Java writes them`(milliseconds: Int64, text: String) {
        #expect(Timestamp(milliseconds: milliseconds).javaText == text)
    }

    @Test(arguments: [(0.0, "0.0"), (4.8, "4.8"), (0.31523, "0.3152"), (12.0, "12.0")])
    func `averages have four decimals at most`(value: Double, text: String) {
        #expect(value.javaText == text)
    }

    /// Files as Notepad saves them, and with comments in another encoding.
    @Test func `a byte-order mark is stripped, and Latin-1 is read only if allowed`() throws {
        let directory = try TemporaryDirectory()
        let file = "\(directory.path)/text"
        try Data([0xEF, 0xBB, 0xBF] + Array("1\n".utf8)).write(to: URL(filePath: file))
        #expect(try readTextFile(file) == "1\n")
        try Data(Array("# Gr".utf8) + [0xF6, 0xDF] + Array("e\n".utf8))
            .write(to: URL(filePath: file))
        #expect(throws: TextFileError.self) { try readTextFile(file) }
        #expect(try readTextFile(file, mayBeLatin1: true) == "# Gr\u{f6}\u{df}e\n")
    }
}
