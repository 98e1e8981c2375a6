extension RawSpan {
    /// Compares a word at a time, with an overlapping last word, because most inputs are short.
    @inlinable
    package func isEqual(to other: RawSpan) -> Bool {
        let count = byteCount
        guard count == other.byteCount else { return false }
        if count < 4 {
            return count == 0
                || agrees(with: other, at: 0, as: UInt8.self)
                    && agrees(with: other, at: count / 2, as: UInt8.self)
                    && agrees(with: other, at: count - 1, as: UInt8.self)
        }
        if count < 8 {
            return agrees(with: other, at: 0, as: UInt32.self)
                && agrees(with: other, at: count - 4, as: UInt32.self)
        }
        var offset = 0
        while offset < count - 8 {
            guard agrees(with: other, at: offset, as: UInt64.self) else { return false }
            offset &+= 8
        }
        return agrees(with: other, at: count - 8, as: UInt64.self)
    }

    /// - Precondition: both spans have a whole word at the offset.
    @inlinable @inline(__always)
    func agrees<Word: BitwiseCopyable & Equatable>(
        with other: RawSpan, at offset: Int, as type: Word.Type
    ) -> Bool {
        unsafe unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: type)
            == other.unsafeLoadUnaligned(fromUncheckedByteOffset: offset, as: type)
    }
}
