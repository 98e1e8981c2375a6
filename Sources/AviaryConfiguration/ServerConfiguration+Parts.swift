package import AviaryCore
import AviaryStorage
import AviaryText
import AviaryWire
import NIOCore
package import Zab

/// The components' settings, including values derived from several keys.
extension ServerConfiguration {
    /// File descriptors reserved for what a server opens later: ports, the log, snapshots, members'
    /// links and admin connections.
    private static let reservedDescriptors = 64
    /// Requests run under one lock, so further loops would mostly wait for it.
    private static let maximumDefaultLoops = 4

    /// By default, one of the usable `processors` is left for the log thread.
    package func clientLoopCount(processors: Int) -> Int {
        clientEventLoops > 0
            ? clientEventLoops : max(1, min(processors - 1, Self.maximumDefaultLoops))
    }

    /// - Parameter freeDescriptors: how many more files the process may open, part of which are
    ///   reserved.
    package func coreSettings(freeDescriptors: Int) -> ServerSettings {
        var settings = core
        // A standalone server has no local sessions. Source: ZooKeeperServer.createSessionTracker,
        // which only LearnerZooKeeperServer and LeaderZooKeeperServer override, 3.9.5.
        if ensemble == nil {
            settings.localSessions = false
            settings.localSessionsUpgrading = false
            settings.readOnlyMode = false
        }
        settings.maximumTransactionBytes = 2 * core.maximumFrameLength
        let available = max(1, freeDescriptors - Self.reservedDescriptors)
        settings.maxCnxns = core.maxCnxns > 0 ? min(core.maxCnxns, available) : available
        settings.requiredSchemes = security.requiredSchemes
        settings.allowsSeveralAddresses = links.sendsAllAddresses
        settings.minimumVoters = standaloneEnabled ? 2 : 1
        return settings
    }

    /// This member's quorum settings. A standalone server is an ensemble of one.
    package func quorumSettings() -> QuorumSettings {
        var settings = quorum
        settings.server = core.server
        settings.ensemble = ensemble ?? EnsembleConfiguration(voters: [core.server])
        settings.proposedEnsemble = proposedEnsemble
        settings.bootstrap = bootstrapPolicy
        settings.mayReconfigure = core.reconfigEnabled
        settings.tickTime = core.tickTimeMilliseconds
        settings.readsLog = snapshotSizeFactor >= 0
        settings.usesObserverMasters = links.observerMasterPort > 0
        return settings
    }

    package func linkSettings() -> PeerLinkSettings {
        var settings = links
        let tick = core.tickTimeMilliseconds
        let handshake = Int64(quorumCnxnTimeoutMilliseconds)
        settings.electionHandshakeTimeout = .milliseconds(
            handshake > 0 ? handshake : tick * quorum.syncLimit)
        settings.silenceLimit = .milliseconds(quorumSettings().silenceLimit)
        settings.initTime = .milliseconds(tick * quorum.initLimit)
        settings.maximumPacketLength = max(
            QuorumPacketDecoder.defaultMaximumLength, 2 * core.maximumFrameLength)
        settings.listensOnIPv4Only = listensOnIPv4Only
        settings.extendedTypes = core.extendedTypes
        return settings
    }

    /// Whether clients or admin server users can present a certificate.
    package var takesCertificates: Bool {
        encryption.isUsedByClients || (adminKeys != nil && admin.needsClientCertificate)
    }

    /// Which side's keys the admin server uses; nil if it does not use TLS.
    ///
    /// Source: JettyAdminServer, ZooKeeper 3.9.5, which uses the members' keys. Deviation: if only
    /// the client side has keys, as on a standalone server, those are used.
    package var adminKeys: TLSSide? {
        guard admin.isEnabled, admin.forcesHTTPS || admin.portUnification else { return nil }
        let isForClients =
            encryption.members.keyStore.location == nil
            && encryption.clients.keyStore.location != nil
        return isForClients ? .clients : .members
    }

    /// The address and port that clients connect to, for messages.
    package func clientEndpoint(port: Int) -> PeerAddress.Endpoint {
        PeerAddress.Endpoint(clientPortAddress ?? "0.0.0.0", port)
    }

    /// The whitelist, plus `isro` in read-only mode, which clients use to find a read-write server.
    package var answeredWords: FourLetterWordWhitelist {
        guard core.readOnlyMode, case .words(let words) = fourLetterWords else {
            return fourLetterWords
        }
        return .words(words + ["isro"])
    }
}

extension ServerConfiguration {
    /// The `version-2` directories that hold the files.
    package var snapshotDirectory: String { "\(dataDir)/\(Recovery.versionDirectory)" }
    package var logDirectory: String { "\(dataLogDir)/\(Recovery.versionDirectory)" }

    package var dataArguments: String {
        let words = [dataDir] + (dataLogDir == dataDir ? [] : ["--log-dir", dataLogDir])
        return words.map(Words.forShell).joined(separator: " ")
    }
}
