package import NIOCore

/// An uninterpreted packet on the quorum port. Packets follow each other in the stream without a
/// length prefix.
///
/// Source: `QuorumPacket` of zookeeper.jute, 3.9.5.
package struct QuorumPacket: Hashable, Sendable {
    /// The raw packet type, which need not be a known `Kind`.
    package var type: Int32
    package var zxid: Zxid
    /// The payload. Null and empty differ: a learner's reply to a ping has an empty payload.
    package var data: ByteBuffer?
    /// The client's identities; in requests only.
    package var identities: [Identity]?

    package init(
        _ kind: Kind, _ zxid: Zxid, data: ByteBuffer? = nil, identities: [Identity]? = nil
    ) {
        type = kind.rawValue
        self.zxid = zxid
        self.data = data
        self.identities = identities
    }

    /// Source: the constants of `Leader`, ZooKeeper 3.9.5.
    package enum Kind: Int32, Sendable, CaseIterable {
        case request = 1
        case proposal = 2
        case ack = 3
        case commit = 4
        case ping = 5
        case revalidate = 6
        case sync = 7
        case inform = 8
        case commitAndActivate = 9
        case newLeader = 10
        case followerInfo = 11
        case upToDate = 12
        case diff = 13
        case trunc = 14
        case snap = 15
        case observerInfo = 16
        case leaderInfo = 17
        case ackEpoch = 18
        case informAndActivate = 19
        // Aviary's own packet types, sent only to servers that have sent a `LogSummary`.
        case catchingUp = 0x4156_0001
        case digestMismatch = 0x4156_0002
        case echo = 0x4156_0003
        case audited = 0x4156_0004
        case treeLimit = 0x4156_0010
        case extensions = 0x4156_0011
        case reclaim = 0x4156_0012
        case clock = 0x4156_0013
        case succession = 0x4156_0014
    }

    package var kind: Kind? { Kind(rawValue: type) }

    /// Creates a packet whose data is a slice of `buffer`, and so retains the whole buffer.
    package init(_ layout: PacketLayout, in buffer: ByteBuffer) throws(WireError) {
        type = layout.type
        zxid = layout.zxid
        data = layout.data(in: buffer)
        var reader = JuteReader(buffer.readableBytesSpan)
        try reader.skip(layout.identities.lowerBound)
        identities = try Self.readIdentities(from: &reader)
    }

    fileprivate static func readIdentities(
        from reader: inout JuteReader
    ) throws(WireError) -> [Identity]? {
        guard let count = try reader.readCount(elementSize: 8) else { return nil }
        var list: [Identity] = []
        list.reserveCapacity(count)
        for _ in 0..<count {
            let scheme = try reader.readString() ?? ""
            list.append(Identity(scheme: scheme, id: try reader.readString() ?? ""))
        }
        return list
    }

    /// Writes `count` packets without data, for consecutive zxids.
    static func writeRun(_ kind: Kind, _ first: Zxid, count: Int, to buffer: inout ByteBuffer) {
        var zxid = first.rawValue
        var left = count
        while left > 0 {
            let some = min(left, packetsAtOnce)
            buffer.writeFields(byteCount: some * emptyByteCount) { fields in
                for _ in 0..<some {
                    write(kind, Zxid(zxid), data: nil, to: &fields)
                    zxid += 1
                }
            }
            left -= some
        }
    }

    private static let packetsAtOnce = 256

    /// Writes a packet without identities.
    static func write(_ kind: Kind, _ zxid: Zxid, data: RawSpan, to buffer: inout ByteBuffer) {
        buffer.writeFields(byteCount: emptyByteCount + data.byteCount) {
            write(kind, zxid, data: data, to: &$0)
        }
    }

    @inline(__always)
    private static func write(
        _ kind: Kind, _ zxid: Zxid, data: RawSpan?, to fields: inout JuteFields
    ) {
        fields.write(kind.rawValue)
        fields.write(zxid.rawValue)
        fields.write(data)
        fields.write(-1 as Int32)
    }

    package func write(to buffer: inout ByteBuffer) {
        let byteCount = Self.byteCount(
            dataByteCount: data?.readableBytes ?? 0, identities: identities)
        buffer.writeFields(byteCount: byteCount) { fields in
            fields.write(type)
            fields.write(zxid.rawValue)
            if let data {
                fields.write(data.readableBytesSpan)
            } else {
                fields.write(Int32(-1))
            }
            Self.write(identities, to: &fields)
        }
    }

    @inline(__always)
    static func byteCount(dataByteCount: Int, identities: [Identity]?) -> Int {
        var byteCount = emptyByteCount + dataByteCount
        guard let identities else { return byteCount }
        for index in identities.indices {
            byteCount += 8 + identities[index].scheme.bytes.count + identities[index].id.bytes.count
        }
        return byteCount
    }

    @inline(__always)
    static func write(_ identities: [Identity]?, to fields: inout JuteFields) {
        guard let identities else { return fields.write(-1 as Int32) }
        fields.write(Int32(identities.count))
        for index in identities.indices {
            fields.write(identities[index].scheme.bytes)
            fields.write(identities[index].id.bytes)
        }
    }

    /// The size of an empty packet: type, zxid, and the two length fields.
    static let emptyByteCount = 20
}

/// Caches the last parsed identities. A learner's requests come in runs from one client, and each
/// carries all of that client's identities.
package struct IdentityMemo: Sendable {
    private var bytes: [UInt8] = []
    private var identities: [Identity]?

    package init() {}

    /// Reads a packet's identities, with their count.
    mutating func read(_ span: RawSpan) throws(WireError) -> [Identity]? {
        var reader = JuteReader(span)
        // A packet without identities does not evict the cache.
        if span.byteCount <= 4 { return try QuorumPacket.readIdentities(from: &reader) }
        if bytes.raw.isEqual(to: span) { return identities }
        identities = try QuorumPacket.readIdentities(from: &reader)
        bytes = [UInt8](copying: span)
        return identities
    }
}

extension ByteBuffer {
    package init(copying bytes: RawSpan) {
        self.init()
        writeBytes(bytes)
    }
}
