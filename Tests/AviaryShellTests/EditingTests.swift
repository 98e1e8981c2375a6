import TestSupport
import Testing

@testable import AviaryShell

@Suite(.unit)
struct EditingTests {
    @Test(arguments: [
        ("  get  /a ", ["get", "/a"]), (#"set /a "b c" 'd "e"'"#, ["set", "/a", "b c", #"d "e""#]),
        (#"set /a """#, ["set", "/a", ""]), (#"set /a "b c"#, ["set", "/a", "b", "c"]), ("", []),
    ])
    func `a line is split at blanks outside quotes`(line: String, words: [String]) {
        #expect(CommandWords.split(line) == words)
        #expect(CommandWords.split(words.map(CommandWords.quoted).joined(separator: " ")) == words)
    }

    @Test(arguments: [
        ("a\r", [Key.character("a"), .enter]), ("\u{1b}[A\u{1b}OH", [.up, .home]),
        ("\u{1b}[1;5C\u{1b}[3~", [.wordRight, .delete]), ("\u{1b}[200~é", [.character("é")]),
    ])
    func `bytes are decoded into keys`(typed: String, keys: [Key]) {
        var decoder = KeyDecoder()
        #expect(decoder.decode(Array(typed.utf8)) == keys)
    }

    @Test(arguments: [("鳥", Key.character("鳥")), ("\u{1b}[D", .left)])
    func `a key may arrive in two reads`(typed: String, key: Key) {
        var decoder = KeyDecoder()
        #expect(decoder.decode(typed.utf8.dropLast()) == [])
        #expect(decoder.decode(typed.utf8.suffix(1)) == [key])
    }

    @Test(arguments: [
        ([Key.backspace], "get /"), ([.killWord], "get "), ([.home, .backspace, .delete], "et /a"),
        ([.killWord, .home, .yank], "/aget "), ([.wordLeft, .killToStart], "/a"),
        ([.right, .delete], "get /a"),
    ])
    func `keys edit the line`(keys: [Key], result: String) {
        var buffer = EditBuffer()
        buffer.replace(with: "get /a")
        for key in keys { _ = buffer.edit(key) }
        #expect(buffer.text == result)
    }
}
