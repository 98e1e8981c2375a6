/// The width of text in terminal columns.
package enum DisplayWidth {
    package static func of(_ text: some StringProtocol) -> Int {
        text.reduce(0) { $0 + of($1) }
    }

    /// The longest prefix that fits.
    package static func prefix(_ text: String, columns: Int) -> Substring {
        var left = columns
        return text.prefix { character in
            left -= of(character)
            return left >= 0
        }
    }

    package static func of(_ character: Character) -> Int {
        guard let first = character.unicodeScalars.first else { return 0 }
        if first.properties.generalCategory == .nonspacingMark { return 0 }
        return isWide(first.value) || first.properties.isEmojiPresentation ? 2 : 1
    }

    /// East Asian wide characters.
    private static func isWide(_ value: UInt32) -> Bool {
        switch value {
        case 0x1100...0x115f, 0x2e80...0x303e, 0x3041...0x33ff, 0x3400...0x4dbf, 0x4e00...0x9fff,
            0xa000...0xa4cf, 0xac00...0xd7a3, 0xf900...0xfaff, 0xfe30...0xfe6f, 0xff00...0xff60,
            0xffe0...0xffe6, 0x20000...0x3fffd:
            true
        default: false
        }
    }
}

extension String {
    /// The spaces that pad this text to `width` columns.
    package func padding(to width: Int) -> String {
        String(repeating: " ", count: max(0, width - DisplayWidth.of(self)))
    }

    package func padded(to width: Int) -> String { self + padding(to: width) }
}

extension BinaryInteger {
    /// The number, padded with leading zeros to `count` digits.
    package func digits(_ count: Int, radix: Int = 10) -> String {
        let text = String(self, radix: radix)
        return String(repeating: "0", count: Swift.max(0, count - text.count)) + text
    }
}
