import AviaryWire
import DequeModule
import NIOCore
import Zab

/// Finds the frames in a connection's input, and enforces their size limits.
extension ConnectionTable {
    /// The range of the next frame; nil if the frame is incomplete, or its length caused the
    /// connection to be closed.
    @inline(__always)
    mutating func nextFrame(
        in bytes: RawSpan, from offset: Int, on slot: UInt32, _ context: inout StepContext
    ) -> Range<
        Int
    >? {
        do throws(WireError) {
            return try frames.nextFrame(in: bytes, from: offset)
        } catch {
            return nextLongFrame(in: bytes, from: offset, on: slot, &context)
        }
    }

    /// Handles a frame above `jute.maxbuffer`, which only some requests may be.
    private mutating func nextLongFrame(
        in bytes: RawSpan, from offset: Int, on slot: UInt32, _ context: inout StepContext
    )
        -> Range<Int>?
    {
        let rest = bytes.extracting(droppingFirst: offset)
        let isFirst = self[slot].phase == .new
        let isKeeperClient = self[slot].dialect == .keeper
        var reader = JuteReader(rest)
        do throws(WireError) {
            let length = try reader.readInt()
            var end = ConnectionEnd.length(length, isFirst: isFirst, limit: frames.maximumLength)
            if !isFirst, length > 0,
                isKeeperClient || length <= context.settings.maximumSetWatchesBytes
            {
                if rest.byteCount < Self.startOfBody { return nil }
                let code = OpCode(rawValue: try RequestHeader(from: &reader).type)
                let limit = requestLimitBytes(code, on: slot, &context)
                if length <= limit {
                    return try FrameDecoder(maximumLength: limit).nextFrame(in: bytes, from: offset)
                }
                if code == .multiRead, isKeeperClient { end = .longMultiRead(length, limit: limit) }
            }
            close(slot, end, &context)
        } catch {
            close(slot, .malformed(error), &context)
        }
        return nil
    }

    /// The size limit of a request. Two kinds may exceed `jute.maxbuffer`, because they write
    /// nothing, and their clients would retry them forever:
    ///
    /// - ZooKeeper's C library re-registers all its watches in one setWatches. Deviation: Apache
    ///   refuses it (ZOOKEEPER-706).
    /// - ClickHouse sends a list of reads of any length as one multiRead, if that is announced.
    private func requestLimitBytes(_ code: OpCode?, on slot: UInt32, _ context: inout StepContext)
        -> Int
    {
        if code?.setsWatches == true { return context.settings.maximumSetWatchesBytes }
        let isBatch = code == .multiRead && self[slot].dialect == .keeper
        return max(frames.maximumLength, isBatch ? buffers.budget.longFrameBytes : 0)
    }

    /// The offset after the frame length and the request header.
    private static let startOfBody = 12
}
