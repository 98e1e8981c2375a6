import NIOCore

/// Identifies the history of one ensemble, from the time it was bootstrapped or restored.
package struct HistoryID: Hashable, Sendable {
    package let value: UInt64
    /// The epoch whose leader generated the id; 0 if a tool generated it. That epoch may never have
    /// been established.
    package let epoch: Int64

    package init(value: UInt64, epoch: Int64 = 0) {
        self.value = value
        self.epoch = epoch
    }
}

/// The state of a server's log, as it reports it to the other members.
///
/// It is appended after a record's standard fields, where ZooKeeper ignores it. A peer that sends
/// one runs Aviary, and applies all rules of Sources/Zab/protocol.md. A peer that sends none runs Apache.
package struct LogSummary: Hashable, Sendable {
    /// Whether the sender's data is known to be complete; see Sources/Zab/protocol.md.
    package enum Standing: Int32, Sendable {
        case complete, recovering
        /// The sender is recovering, and its damaged files may hold the only copy of some
        /// transactions.
        case damaged
    }

    package struct Status: Hashable, Sendable {
        package var standing: Standing
        /// Whether the sender has no data, and no sign of ever having had any.
        package var isNew: Bool
        /// A random number that changes at each start of the sender's process.
        package var incarnation: UInt64

        package init(_ standing: Standing, isNew: Bool, incarnation: UInt64) {
            self.standing = standing
            self.isNew = isNew
            self.incarnation = incarnation
        }
    }

    package struct Echo: Hashable, Sendable {
        package let time: Int64
        /// The process whose clock the time is from.
        package let incarnation: UInt64

        package init(time: Int64, incarnation: UInt64) {
            self.time = time
            self.incarnation = incarnation
        }
    }

    package var lineage: Lineage
    /// The end of the log.
    package var last: Zxid
    /// All transactions up to this zxid are known to be committed.
    package var committed: Zxid
    /// The sender's `leaderTimeout` in milliseconds: it stops leading within that time after losing
    /// its quorum. Nil in a summary that is stored, or inferred from an Apache server's vote.
    package var leaderTimeout: Int64?
    /// Nil in a summary that is stored, or inferred from the vote of an Apache server that does not
    /// abstain.
    package var status: Status?
    /// The sender's history id.
    package var history: HistoryID?
    /// The voters by which the sender's last leader counted quorums. Empty if they are unknown, or
    /// if reconfiguration is on and they are those of its own list.
    package var leaderVoters: [ServerID] = []
    /// The voters whose data an operator has declared lost.
    package var lostVoters: [ServerID] = []
    /// The text of the proposed configuration, which the receiver may lack. It is sent in a
    /// leader's LEADERINFO, and in a vote for a candidate that is only proposed as a voter.
    package var proposedConfiguration: ByteString?
    /// As a leader, the sender logs each move of a session, and understands `reclaim`. False with
    /// `holdConnections=false`.
    package var logsMoves = false
    /// In a learner's introduction: it holds client connections, which a snapshot would close.
    package var holdsClients = false
    /// In a vote for a lagging learner: its last `LearnerMessage.echo`, which this way overtakes the
    /// backlog of its link.
    package var echo: Echo?

    package init(lineage: Lineage = Lineage(), last: Zxid, committed: Zxid) {
        self.lineage = lineage
        self.last = last
        self.committed = committed
    }
}

// MARK: - On the wire

extension LogSummary {
    /// Distinguishes a summary from fields that a later ZooKeeper version may append here.
    private static let magic: Int64 = 0x4156_5041_5354_3031
    /// The length of the timeout, the status, the history id and two empty lists of voters, which
    /// follow the lineage. Releases before 0.5.0 end their summaries earlier.
    private static let minimumTailLength = 4 + 13 + 16 + 2 * 4

    /// Reads the summary after a record's standard fields; nil if the record ends there, or
    /// continues with other data.
    ///
    /// - Parameter sender: the id in the standard fields, if they have one.
    init?(following reader: inout JuteReader, from sender: ServerID? = nil) throws(WireError) {
        guard reader.remaining >= 8, try reader.readLong() == Self.magic else { return nil }
        self.init(last: Zxid(try reader.readLong()), committed: Zxid(try reader.readLong()))

        let count = try reader.readInt()
        guard count >= 0, count <= Lineage.maximumCount else { throw .lengthOutOfBounds(count) }
        for _ in 0..<count {
            let epoch = Lineage.Epoch(
                number: try reader.readLong(), nonce: UInt64(bitPattern: try reader.readLong()),
                base: Zxid(try reader.readLong()))
            guard epoch.number > (lineage.epochs.last?.number ?? -1) else {
                throw .lengthOutOfBounds(Int32(truncatingIfNeeded: epoch.number))
            }
            lineage.append(epoch)
        }

        // Failing here keeps the whole record from the state machine, in whichever role it was sent.
        guard reader.remaining >= Self.minimumTailLength else {
            throw .outdatedMember(id: sender?.rawValue)
        }

        let timeout = try reader.readInt()
        guard timeout > 0 else { throw .lengthOutOfBounds(timeout) }
        leaderTimeout = Int64(timeout)
        let code = try reader.readInt()
        guard let standing = Standing(rawValue: code) else { throw .unknownType(code) }
        status = Status(
            standing, isNew: try reader.readBool(),
            incarnation: UInt64(bitPattern: try reader.readLong()))
        let (value, epoch) = (UInt64(bitPattern: try reader.readLong()), try reader.readLong())
        if value != 0 { history = HistoryID(value: value, epoch: epoch) }
        leaderVoters = try Self.readServers(&reader)
        lostVoters = try Self.readServers(&reader)

        // The sender leaves out the rest if it has nothing to say there.
        if reader.remaining >= 4 { proposedConfiguration = try reader.readString() }
        guard reader.remaining >= 3 else { return }
        (logsMoves, holdsClients) = (try reader.readBool(), try reader.readBool())
        if try reader.readBool() {
            echo = Echo(
                time: try reader.readLong(), incarnation: UInt64(bitPattern: try reader.readLong()))
        }
    }

    private static func readServers(_ reader: inout JuteReader) throws(WireError) -> [ServerID] {
        let count = try reader.readInt()
        guard count >= 0, count <= reader.remaining / 8 else { throw .lengthOutOfBounds(count) }
        var servers: [ServerID] = []
        for _ in 0..<count { servers.append(ServerID(try reader.readLong())) }
        return servers
    }

    func write(to buffer: inout ByteBuffer) {
        guard let leaderTimeout, let status else {
            preconditionFailure("a member sends only its own summary")
        }

        buffer.writeMultipleIntegers(Self.magic, last.rawValue, committed.rawValue)
        buffer.writeInteger(Int32(lineage.epochs.count))
        for epoch in lineage.epochs {
            buffer.writeMultipleIntegers(epoch.number, epoch.nonce, epoch.base.rawValue)
        }

        buffer.writeInteger(Int32(clamping: leaderTimeout))
        buffer.writeInteger(status.standing.rawValue)
        buffer.writeBool(status.isNew)
        buffer.writeMultipleIntegers(status.incarnation, history?.value ?? 0, history?.epoch ?? 0)
        for servers in [leaderVoters, lostVoters] {
            buffer.writeInteger(Int32(servers.count))
            for server in servers { buffer.writeInteger(server.rawValue) }
        }

        guard proposedConfiguration != nil || logsMoves || echo != nil else { return }
        buffer.writeJute(proposedConfiguration?.bytes)
        buffer.writeBool(logsMoves)
        buffer.writeBool(holdsClients)
        buffer.writeBool(echo != nil)
        if let echo { buffer.writeMultipleIntegers(echo.time, echo.incarnation) }
    }
}
