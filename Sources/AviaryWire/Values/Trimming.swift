extension Collection<UInt8> {
    /// The text without a UTF-8 byte order mark, which would otherwise become part of the first
    /// word.
    package var withoutByteOrderMark: SubSequence {
        let mark: [UInt8] = [0xEF, 0xBB, 0xBF]
        return dropFirst(starts(with: mark) ? mark.count : 0)
    }
}

extension Substring {
    /// Also removes Unicode's spaces, which come with text that is pasted from a page or a mail.
    package var withoutSurroundingWhitespace: Substring {
        let start = drop(while: \.isWhitespace)
        guard let end = start.lastIndex(where: { !$0.isWhitespace }) else { return start }
        return start[...end]
    }
}
