import AviaryConfiguration
import AviaryCore
import AviarySockets
import AviaryStorage
import AviarySystem
import AviaryWire
import NIOCore
import Zab

extension ServerConfiguration {
    /// Replaces the members with those that a server would start with, for `config check`.
    ///
    /// - Returns: a note if they are not those of `zoo.cfg`, or cannot be determined.
    mutating func adoptStoredMembers() throws(LaunchError) -> ConfigurationWarning? {
        let message: String
        do throws(StorageError) {
            if ensemble == nil, listedEnsemble != nil, FileKind(snapshotDirectory) != .absent {
                try checkStandaloneStart(
                    on: StoredMembership.load(from: PosixFiles(reading: snapshotDirectory)))
            }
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

    /// Warns if this member's name leads only to loopback, although other members are elsewhere. Blocks
    /// while it resolves names.
    func loopbackWarning() -> String? {
        func isLoopback(_ host: String) -> Bool? {
            (try? SocketAddress.all(ofHost: host, port: 0))?.allSatisfy {
                HostText.isLoopback(canonical: HostText.canonical($0.ipAddress ?? ""))
            }
        }
        guard let ensemble, !links.listensOnAllAddresses,
            let own = ensemble.member(core.server)?.addresses.map(\.host), let name = own.first,
            own.allSatisfy({ isLoopback($0) == true }),
            ensemble.members.flatMap(\.addresses).contains(where: { isLoopback($0.host) == false })
        else { return nil }
        return
            "this member's host \(name) is a loopback address here, so other machines cannot reach it; "
            + "correct /etc/hosts, or set quorumListenOnAllIPs=true"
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
            encryption.clients.keyStore.location != nil
        {
            encryption.secureClientPort = secure.port
            if !HostText.isWildcard(canonical: secure.host) {
                encryption.secureClientPortAddress = secure.host
            }
        }
    }
}
