import AviarySockets
import AviaryWire
import NIOCore
import Zab

enum HostAddresses {
    /// The addresses that a name resolves to on this machine; nil if it does not resolve.
    static func texts(of host: String) -> [String]? {
        (try? SocketAddress.all(ofHost: host, port: 0))?.compactMap(\.ipAddress)
    }

    /// The hosts in a member list that do not resolve, or resolve to a loopback address.
    static func wrong(
        in configuration: EnsembleConfiguration?
    ) -> [(member: ServerID, host: String, problem: String)] {
        var wrong: [(member: ServerID, host: String, problem: String)] = []
        let members = configuration?.members ?? []
        let hosts = Set(members.flatMap { $0.addresses.map(\.host) })
        // An ensemble on one machine uses loopback names on purpose.
        let isLocal = hosts.allSatisfy { isLoopback($0) }
        for member in members {
            for host in Set(member.addresses.map(\.host)).sorted() where !HostText.isAddress(host) {
                guard let addresses = texts(of: host) else {
                    wrong.append((member.id, host, "has no address here"))
                    continue
                }
                if !isLocal, let own = addresses.first(where: isLoopback) {
                    wrong.append(
                        (member.id, host, "is \(own) here: other machines cannot reach that"))
                }
            }
        }
        return wrong
    }

    static func isLoopback(_ host: String) -> Bool {
        HostText.isLoopback(canonical: HostText.canonical(host))
    }
}
