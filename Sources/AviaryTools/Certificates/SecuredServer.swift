import AviaryCommandLine
import AviaryConfiguration
import AviaryTLS
import AviaryWire
import Zab

/// A server that `aviary init` configures, or issues certificates for.
struct SecuredServer: Sendable, Hashable {
    let id: Int64
    let host: String
    /// The folder with this server's files, relative to the ensemble's directory.
    let folder: String
    /// The server's other host names and addresses.
    let otherNames: [String]
    /// The offset of the server's ports from the defaults, since several servers may share a
    /// machine.
    let portOffset: Int

    /// The names that other members use for this server.
    var memberNames: [String] { [host] + otherNames }

    /// The names that clients use for this server, including local clients.
    var clientNames: [String] {
        (memberNames + ["localhost", "127.0.0.1", "::1"]).uniqued()
    }

    static let firstSecurePort = EncryptionConfiguration.usualSecurePort
    private static let firstQuorumPort = 2888

    /// Derives a server's secure client port from its quorum port. All ports of a server have the
    /// same offset from their defaults.
    static func securePort(besideQuorumPort port: Int) -> Int {
        port - firstQuorumPort + firstSecurePort
    }

    var securePort: Int { Self.firstSecurePort + portOffset }
    var plainPort: Int { 2181 + portOffset }
    /// The admin port: 8080 plus the port offset, if the offset is small. With a large offset the
    /// sum could exceed 65535, so the port is derived from the secure port instead.
    var adminPort: Int { portOffset < 100 ? 8080 + portOffset : securePort + 100 }

    /// The server's line in a `zoo.cfg`. A local server's line includes the plaintext port for
    /// health checks.
    var line: String {
        let ports = HostText.text(host, ports: Self.firstQuorumPort + portOffset, 3888 + portOffset)
        return "server.\(id)=\(ports)" + (isLocal ? ";127.0.0.1:\(plainPort)" : "")
    }

    /// The server's line in the form that `aviary ensemble add` takes.
    var joiningLine: String { String(line.dropFirst("server.".count)) }

    var scpHost: String { host.contains(":") ? "[\(host)]" : host }

    /// Whether the server's host is a loopback address.
    var isLocal: Bool { HostAddresses.isLoopback(host) }
}

/// The servers that a command line names, as in `zk1.example,zk2.example=10.0.0.5`.
struct ServerNames {
    /// Warnings to show the user.
    private(set) var notes: [String] = []
    private(set) var servers: [SecuredServer] = []
    /// The named servers that the ensemble has already, each with the addresses that were given for it.
    private(set) var repeated: [(folder: String, otherNames: [String])] = []
    private let firstOffset: Int
    /// The servers that the ensemble has already.
    private var present: [SecuredServer] = []

    /// - Parameters:
    ///   - firstPort: the TLS client port of the first server on each machine.
    ///   - present: the existing servers. New servers get the next free ids and ports. Naming an
    ///     existing server does not add it again.
    init(
        _ text: String, firstPort: Int = SecuredServer.firstSecurePort,
        after present: [SecuredServer] = []
    ) throws(UsageError) {
        self.present = present
        firstOffset = present.map(\.portOffset).min() ?? firstPort - SecuredServer.firstSecurePort
        var names: [[String]] = []
        for (index, part) in text.split(separator: ",").enumerated() {
            let words = part.split(separator: "=").map { String($0).trimmed }
            if words.contains(where: { !Self.fitsCertificate($0) || SecuredEnsemble.isReserved($0) }
            ) {
                // The text is not repeated, since it may have a password.
                throw UsageError(
                    "server \(index + 1) of the list is not a host or an address; write --servers as in "
                        + "zk1.example,zk2.example,zk3.example")
            }
            if !words.isEmpty { names.append(words) }
        }
        if names.isEmpty { throw UsageError("--servers names no server") }
        var unnamed = present
        for words in names {
            if let index = unnamed.firstIndex(where: { $0.host == words[0] }) {
                let folder = unnamed.remove(at: index).folder
                repeated.append((folder, Array(words.dropFirst())))
                continue
            }
            let id = ((present + servers).map(\.id).max() ?? 0) + 1
            add(words[0], id: id, otherNames: Array(words.dropFirst()))
        }
    }

    /// The members of an existing ensemble.
    init(_ members: [(id: Int64, hosts: [String])]) {
        firstOffset = 0
        for member in members {
            add(member.hosts[0], id: member.id, otherNames: Array(member.hosts.dropFirst()))
        }
    }

    private mutating func add(_ host: String, id: Int64, otherNames: [String]) {
        let isLocal = HostAddresses.isLoopback(host)
        // Servers on the same machine need different ports. All loopback addresses count as one
        // machine.
        let neighbours = (present + servers).filter { $0.host == host || (isLocal && $0.isLocal) }
        let same = (present + servers).filter { $0.host == host }.count
        var others = otherNames
        if others.isEmpty && IPText.bytes(of: host) == nil && !isLocal {
            others = Self.addresses(of: host)
            if others.isEmpty {
                notes.append(
                    "\(host) has no address here, so its certificate names none; clients in Go need "
                        + "one: write \(host)=ADDRESS")
            }
        }
        servers.append(
            SecuredServer(
                id: id, host: host, folder: same == 0 ? host : "\(host)-\(same + 1)",
                otherNames: others, portOffset: firstOffset + neighbours.count))
    }

    /// The host's addresses, except loopback ones.
    private static func addresses(of host: String) -> [String] {
        let found = HostAddresses.texts(of: host) ?? []
        return found.filter { !HostAddresses.isLoopback($0) }.uniqued()
    }

    /// Whether the text is an address, or a name that a certificate and a folder can both have.
    private static func fitsCertificate(_ text: String) -> Bool {
        if IPText.bytes(of: text) != nil { return true }
        let isPlain = text.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0))
        }
        return isPlain && text.first.map { $0 != "-" && $0 != "." } == true && text.count < 254
    }
}
