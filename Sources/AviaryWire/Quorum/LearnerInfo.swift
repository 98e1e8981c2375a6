package import NIOCore

/// The identification that a learner sends when it connects to a leader.
///
/// Source: `LearnerInfo` of zookeeper.jute; LearnerHandler.run reads its shorter forms, 3.9.5.
package struct LearnerInfo: WireRecord, Hashable {
    package static let currentProtocol: Int32 = 0x1_0000

    package var server: ServerID
    /// The learner's protocol version; nil in the oldest format.
    package var protocolVersion: Int32?
    /// The version of the learner's committed configuration; nil in formats before 3.5.
    package var configurationVersion: Zxid?
    /// The learner's log summary; nil if the learner sent none.
    package var summary: LogSummary?

    package init(server: ServerID, configurationVersion: Zxid, summary: LogSummary? = nil) {
        self.server = server
        protocolVersion = Self.currentProtocol
        self.configurationVersion = configurationVersion
        self.summary = summary
    }

    package init(from reader: inout JuteReader) throws(WireError) {
        server = ServerID(try reader.readLong())
        protocolVersion = reader.remaining >= 4 ? try reader.readInt() : nil
        configurationVersion = reader.remaining >= 8 ? Zxid(try reader.readLong()) : nil
        summary = try LogSummary(following: &reader, from: server)
    }

    package func write(to buffer: inout ByteBuffer) {
        buffer.writeInteger(server.rawValue)
        guard let protocolVersion else { return }
        buffer.writeInteger(protocolVersion)
        guard let configurationVersion else { return }
        buffer.writeInteger(configurationVersion.rawValue)
        summary?.write(to: &buffer)
    }
}

/// A session that was active since the last ping, and its timeout.
package struct SessionTouch: Hashable, Sendable {
    package var session: SessionID
    package var timeoutMilliseconds: Int32

    package init(_ session: SessionID, timeoutMilliseconds: Int32) {
        self.session = session
        self.timeoutMilliseconds = timeoutMilliseconds
    }

    init(from reader: inout JuteReader) throws(WireError) {
        session = SessionID(try reader.readLong())
        timeoutMilliseconds = try reader.readInt()
    }

    func write(to buffer: inout ByteBuffer) {
        buffer.writeInteger(session.rawValue)
        buffer.writeInteger(timeoutMilliseconds)
    }

    static let byteCount = 12
}

/// A client's write or sync that a learner forwards to the leader.
package struct ForwardedRequest: Hashable, Sendable {
    package let header: RequestRun.Header
    private let record: ByteBuffer

    /// The type of a multi that contains Keeper's extensions. Apache's learners forward any multi
    /// without parsing it, so the leader rejects extensions in a multi of the usual type.
    package static let extendedMultiType: Int32 = 0x4156_000e

    package init(_ header: RequestRun.Header, body: RawSpan) {
        self.header = header
        record = ByteBuffer(copying: body)
    }

    /// The request's record.
    package var body: RawSpan {
        @_lifetime(borrow self) get { record.readableBytesSpan }
    }
}
