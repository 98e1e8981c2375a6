import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Logging
import NIOCore
import Synchronization
import Zab

extension ServerDriver {
    /// Opens the ports for the other members, if there are any.
    func join(
        _ configuration: ServerConfiguration, _ tls: MemberTLS?, _ sasl: MemberSASL?,
        _ disk: DiskThreads, _ clients: ClientPorts
    ) async throws(LaunchError) {
        if configuration.ensemble == nil { return }
        let loop = mainLoop
        let factor = configuration.snapshotSizeFactor
        let membership = configuration.quorumSettings().membership
        let listed = Membership(
            of: membership.server, in: configuration.listedEnsemble ?? membership.committed)
        loop.execute {
            var settings = configuration.linkSettings()
            settings.limitQueues(to: configuration.core.effectiveBudget.bufferBytes)
            self.use(
                PeerLinks(
                    own: configuration.core.server,
                    members: membership.peerAddresses(
                        observerMasterPort: configuration.links.observerMasterPort,
                        known: listed.peerAddresses()),
                    settings, tls: tls, sasl: sasl, on: loop, logger: self.logger,
                    readLog: { range, cursor, answer in
                        let limit = self.state.withLock {
                            CatchUpReader.limit(
                                for: $0.core.tree, snapshotSizeFactor: factor,
                                retainsHistory: configuration.retention.isEnabled)
                        }
                        disk.readHistory(range, at: cursor, limitBytes: limit, answer)
                    },
                    deliver: { self.receive($0) }))
            self.links.value?.ownLine = membership.committed.member(membership.server)
            self.links.value?.moveClientPorts = clients.move
            self.links.value?.security.driver = self
            self.links.value?.learnerQueues = self.learnerQueues
            self.links.value?.oldTrees = self.oldTrees
            self.links.value?.leader.unsyncedBytes = { self.unsyncedBytes }
        }
        try await openPorts(attempts: configuration.electionPortBindRetry)
    }

    /// Retries, because the previous process may still hold a port.
    ///
    /// Source: QuorumCnxManager.Listener, ZooKeeper 3.9.5.
    private func openPorts(attempts: Int) async throws(LaunchError) {
        var attempt = 1
        while true {
            do {
                return try await openPorts()
            } catch {
                if attempt == attempts || Task.isCancelled { throw error }
                logger.warning(
                    "trying again in a second", metadata: ["error": "\(error.message)"])
            }
            attempt += 1
            do {
                try await Task.sleep(for: .seconds(1))
            } catch {
                throw LaunchError(message: "stopped before a port was open", exitCode: 1)
            }
        }
    }

    private func openPorts() async throws(LaunchError) {
        let loop = mainLoop
        do {
            try await awaitingOwnName(logger) {
                try await loop.flatSubmit {
                    self.links.value?.start() ?? loop.makeSucceededVoidFuture()
                }.get()
            }
        } catch let error as LaunchError {
            throw error
        } catch {
            throw LaunchError(message: plainText(of: error), exitCode: 1)
        }
    }

    /// Closes the links to the other members.
    func part() async {
        let parted = mainLoop.submit {
            self.links.value?.stop()
            self.links.value = nil
        }
        do {
            try await parted.get()
        } catch {
            logger.debug("closing the links failed", metadata: ["error": "\(error)"])
        }
    }
}

extension ServerConfiguration {
    func topology(recovered: QuorumPeer.Recovered) -> ServerCore.Topology {
        if ensemble == nil { return .standalone }
        var settings = quorumSettings()
        let now = Clock.now
        settings.wallClockOffset = now.wallMilliseconds - now.monotonicMilliseconds
        settings.retainsHistory = retention.isEnabled
        settings.incarnation = .random(in: 1...UInt64.max)
        settings.historyByteLimit = core.effectiveBudget.historyBytes
        settings.heldByteLimit = core.effectiveBudget.bufferBytes / 4
        return .member(settings, recovered)
    }
}
