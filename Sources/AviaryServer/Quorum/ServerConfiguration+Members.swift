package import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

extension ServerConfiguration {
    /// Replaces the members with those that a server would start with, for `config check`.
    ///
    /// - Returns: a note if they are not those of `zoo.cfg`, or cannot be determined.
    package mutating func adoptStoredMembers() throws(LaunchError) -> ConfigurationWarning? {
        let message: String
        do throws(StorageError) {
            try checkStandaloneData()
            guard let stored = try storedMembership(), stored.committed.members != ensemble?.members
            else { return nil }
            adopt(stored)
            message =
                "lines are overridden by the members stored with the data: "
                + stored.committed.text.description.split(separator: "\n").joined(separator: " ")
        } catch {
            if error.code == .misplaced { throw LaunchError(message: error.message, exitCode: 1) }
            message =
                "lines may be overridden by stored members, which were not checked: \(error.finding)"
        }
        return ConfigurationWarning(noteOn: "server.N", in: file ?? "zoo.cfg", message)
    }

    /// - Throws: `misplaced` if a `zoo.cfg` that lists only this server would run it standalone on a
    ///   member's data.
    private func checkStandaloneData() throws(StorageError) {
        guard ensemble == nil, listedEnsemble != nil, FileKind(snapshotDirectory) != .absent else {
            return
        }
        let stored = try StoredMembership.load(from: PosixFiles(reading: snapshotDirectory))
        do throws(StorageError) {
            try checkStandaloneStart(on: stored)
        } catch {
            throw StorageError(.misplaced, error.message)
        }
    }

    /// Adopts the membership that was stored with the data, including the client addresses in this
    /// server's `server.N` line.
    mutating func adopt(_ membership: StoredMembership?) {
        guard let membership else { return }
        let before = ensemble?.member(core.server)
        listedEnsemble = ensemble
        ensemble = membership.committed
        proposedEnsemble = membership.proposed
        let own = membership.committed.member(core.server)
        if let client = own?.clientAddress, client != before?.clientAddress {
            clientPort = client.port
            if !HostText.isWildcard(canonical: client.host) { clientPortAddress = client.host }
        }
        if let secure = own?.secureClientAddress, secure != before?.secureClientAddress,
            encryption.clients.keyStoreLocation != nil
        {
            encryption.secureClientPort = secure.port
            if !HostText.isWildcard(canonical: secure.host) {
                encryption.secureClientPortAddress = secure.host
            }
        }
    }
}
