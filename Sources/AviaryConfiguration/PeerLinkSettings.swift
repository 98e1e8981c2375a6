import AviaryWire
package import NIOCore

/// How the sockets between servers behave, and how much a peer or a stranger may cost.
package struct PeerLinkSettings: Hashable, Sendable {
    /// How long a connection may take to be made (`zookeeper.cnxTimeout`).
    package var connectTimeout = TimeAmount.milliseconds(5000)
    /// How long a connection to the election port may take to say whose it is
    /// (`zookeeper.quorumCnxnTimeoutMs`).
    package var electionHandshakeTimeout = TimeAmount.milliseconds(10_000)
    /// How long a learner may take to introduce itself (`initLimit` ticks).
    package var initTime = TimeAmount.milliseconds(20_000)
    /// How long a vote may stay unacknowledged by TCP before its link is dialled again (`leaderTimeout`).
    package var silenceLimit = TimeAmount.milliseconds(1500)
    /// Listens on every address of the machine, not only on the member's own
    /// (`quorumListenOnAllIPs`).
    package var listensOnAllAddresses = false
    /// Tells the others all addresses, in a form that servers before 3.6 refuse
    /// (`multiAddress.enabled`).
    package var sendsAllAddresses = false
    /// The longest data in a packet that is accepted; from `jute.maxbuffer`.
    package var maximumPacketLength = QuorumPacketDecoder.defaultMaximumLength
    /// On the election port (`zookeeper.tcpKeepAlive`).
    package var tcpKeepAlive = false
    /// Whether a tree that is received may have nodes with a time to live.
    package var extendedTypes = false
    /// Where observers connect, in place of the leader's port (`observerMasterPort`); 0: nowhere else.
    package var observerMasterPort = 0

    /// Connections to one port that have not introduced themselves.
    package var maximumStrangers = 256
    /// Servers with an election link that are not members.
    package var maximumOutsiders = 32
    /// Connections of learners.
    package var maximumLearners = 1024
    /// How long a learner waits for this server to learn that it leads.
    package var parkingTime = TimeAmount.seconds(1)
    /// How long a server with a larger id has to connect back before it is asked again.
    package var connectBackTime = TimeAmount.seconds(1)
    /// What may wait to be sent on one link of the quorum port; beyond this it is closed.
    package var maximumQueuedBytes = 256 << 20
}
