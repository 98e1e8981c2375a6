import AviaryWire
package import NIOCore

/// Socket settings between servers, and resource limits for peers and unidentified connections.
package struct PeerLinkSettings: Hashable, Sendable {
    /// The connect timeout (`zookeeper.cnxTimeout`).
    package var connectTimeout = TimeAmount.milliseconds(5000)
    /// How long a connection to the election port may take to identify itself
    /// (`zookeeper.quorumCnxnTimeoutMs`).
    package var electionHandshakeTimeout = TimeAmount.milliseconds(10_000)
    /// How long a learner may take to identify itself (`initLimit` ticks).
    package var initTime = TimeAmount.milliseconds(20_000)
    /// How long a vote may stay unacknowledged by TCP before its link is reconnected
    /// (`leaderTimeout`).
    package var silenceLimit = TimeAmount.milliseconds(1500)
    /// Listens on every address of the machine, not only on the member's own
    /// (`quorumListenOnAllIPs`).
    package var listensOnAllAddresses = false
    package var listensOnIPv4Only = false
    /// Advertises all addresses, in a form that servers before 3.6 reject (`multiAddress.enabled`).
    package var sendsAllAddresses = false
    /// The maximum size of a packet's data, derived from `jute.maxbuffer`.
    package var maximumPacketLength = QuorumPacketDecoder.defaultMaximumLength
    /// Enables TCP keepalive on the election port (`zookeeper.tcpKeepAlive`).
    package var tcpKeepAlive = false
    /// Whether a received snapshot may contain TTL nodes.
    package var extendedTypes = false
    /// The port that observers connect to instead of the quorum port (`observerMasterPort`); 0 for
    /// none.
    package var observerMasterPort = 0

    /// The maximum number of unidentified connections per port.
    package var maximumUnidentified = 256
    /// The maximum number of non-members with an election connection.
    package var maximumOutsiders = 32
    /// The maximum number of learner connections.
    package var maximumLearners = 1024
    /// How long to keep a learner's connection waiting if it arrives before this server knows that
    /// it has won the election.
    package var parkingTime = TimeAmount.seconds(1)
    /// How long to wait for a server with a larger id to connect back before asking it again.
    package var connectBackTime = TimeAmount.seconds(1)
    /// The send queue limit of a quorum connection, beyond which the connection is closed.
    package var maximumQueuedBytes = 256 << 20

    /// The size of unsynced transactions above which a learner throttles reading from its leader.
    /// It is a quarter of the queue limit, because the log copies these transactions while it
    /// writes them, and more arrive meanwhile.
    package var maximumUnsyncedBytes: Int { maximumQueuedBytes / 4 }

    /// Lowers the send queue limit to `bytes`, but leaves room for one maximum-size write from
    /// every member.
    package mutating func limitQueues(to bytes: Int) {
        maximumQueuedBytes = min(maximumQueuedBytes, max(bytes, 16 * maximumPacketLength))
    }
}
