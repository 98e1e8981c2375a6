import TestSupport
import Testing

@testable import AviaryTLS

@Suite(.unit)
struct JavaNameSpellingTests {
    @Test(
        arguments: [
            ("emailAddress=a@b,CN=app", "1.2.840.113549.1.9.1=#1603614062,CN=app"),
            ("EMAILADDRESS=a@b, CN=app", "1.2.840.113549.1.9.1=#1603614062,CN=app"),
            (#"cn = M\C3\BCller , O=a\2Cb"#, #"CN=Müller,O=a\,b"#), ("CN=a=b#", "CN=a\\=b\\#"),
            ("2.5.4.3=#0C0161", "CN=a"), ("2.5.4.5=#13014A", "2.5.4.5=#13014a"),
            ("serialNumber=1", nil), ("2.5.4.5=1", nil), (#"CN="a,b""#, nil), ("CN=a;O=b", nil),
            ("CN=a,", nil), (#"CN=a\"#, nil), ("CN=#0c", nil), ("app", nil), ("", nil),
        ] as [(String, String?)])
    func `a pasted subject is printed as the server would`(spelling: String, printed: String?) {
        #expect(JavaName.printedForm(of: spelling) == printed)
    }

    @Test func `a suggested subject is itself accepted`() {
        let types = ["CN", "o", " UID ", "email", "2.5.4.5", "2.5.4.3", "9.99", "1.4294967296", ""]
        let pieces = [
            "a", "ü", " ", "\\ ", "\\,", "\\", "=", "#", "0c0161", "\\00", "\\c3", "\\ff", "\r",
            "\"",
            "+", "<", "\u{301}",
        ]
        var state: UInt64 = 1
        func draw(_ count: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int(state >> 33) % count
        }

        var suggestions = 0
        for _ in 0..<5000 {
            let attributes = (0...draw(2)).map { _ in
                types[draw(types.count)] + "="
                    + (0..<draw(5)).map { _ in pieces[draw(pieces.count)] }.joined()
            }
            guard let printed = JavaName.printedForm(of: attributes.joined(separator: ",")) else {
                continue
            }
            suggestions += 1
            #expect(JavaName.printedForm(of: printed) == printed, "\(attributes)")
        }
        #expect(suggestions > 500)
    }
}
