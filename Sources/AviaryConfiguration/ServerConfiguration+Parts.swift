package import AviaryCore
import AviaryStorage
import AviaryText
import AviaryWire
import NIOCore
package import Zab

/// The settings of the parts, with what follows from more than one key.
extension ServerConfiguration {
    /// For the log, the snapshots, the loops and what an administrator looks at.
    private static let reservedDescriptors = 64

    /// - Parameter fileLimit: how many descriptors there may be. Some are kept for the data.
    package func coreSettings(fileLimit: Int) -> ServerSettings {
        var settings = core
        // A server on its own knows all sessions there are. Source: ZooKeeperServer.createSessionTracker,
        // which only LearnerZooKeeperServer and LeaderZooKeeperServer override, 3.9.5.
        if ensemble == nil {
            settings.localSessions = false
            settings.localSessionsUpgrading = false
            settings.readOnlyMode = false
        }
        settings.maximumTransactionBytes = 2 * core.maximumFrameLength
        let reserve = max(1, fileLimit - Self.reservedDescriptors)
        settings.maxCnxns = core.maxCnxns > 0 ? min(core.maxCnxns, reserve) : reserve
        settings.requiredSchemes = security.requiredSchemes
        settings.allowsSeveralAddresses = links.sendsAllAddresses
        settings.minimumVoters = standaloneEnabled ? 2 : 1
        return settings
    }

    /// What the member that is configured knows of itself and its ensemble. A standalone server is
    /// an ensemble of one.
    package func quorumSettings() -> QuorumSettings {
        var settings = quorum
        settings.server = core.server
        settings.ensemble = ensemble ?? EnsembleConfiguration(voters: [core.server])
        settings.proposedEnsemble = proposedEnsemble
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
        settings.extendedTypes = core.extendedTypes
        return settings
    }

    /// Whether somebody can show a certificate: clients, or those who ask by HTTP.
    package var takesCertificates: Bool {
        encryption.isUsedByClients || (adminKeys != nil && admin.needsClientCertificate)
    }

    /// Whose keys the admin server has; nil: it does without TLS.
    ///
    /// Source: JettyAdminServer, ZooKeeper 3.9.5, which takes the members'. Deviation: where only clients have some,
    /// as on a standalone server, it takes those.
    package var adminKeys: TLSSide? {
        guard admin.isEnabled, admin.forcesHTTPS || admin.portUnification else { return nil }
        let isForClients =
            encryption.members.keyStoreLocation == nil && encryption.clients.keyStoreLocation != nil
        return isForClients ? .clients : .members
    }

    /// Where clients connect, for messages.
    package func clientEndpoint(port: Int) -> PeerAddress.Endpoint {
        PeerAddress.Endpoint(clientPortAddress ?? "0.0.0.0", port)
    }

    /// With read-only mode also the word by which a client of a read-only server looks for a better one.
    package var answeredWords: FourLetterWordWhitelist {
        guard core.readOnlyMode, case .words(let words) = fourLetterWords else {
            return fourLetterWords
        }
        return .words(words + ["isro"])
    }
}

extension ServerConfiguration {
    /// The directories of the files themselves.
    package var snapshotDirectory: String { "\(dataDir)/\(Recovery.versionDirectory)" }
    package var logDirectory: String { "\(dataLogDir)/\(Recovery.versionDirectory)" }

    package var dataArguments: String {
        let words = [dataDir] + (dataLogDir == dataDir ? [] : ["--log-dir", dataLogDir])
        return words.map(Words.forShell).joined(separator: " ")
    }
}
