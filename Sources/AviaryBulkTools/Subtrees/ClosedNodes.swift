import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryText

/// Decides which existing nodes keep their ACL when an import or a restore overwrites them.
///
/// Below `acl.inherit`, the default ACL means that a node is as private as its parent. But a `setACL`
/// takes it literally, and would open the node to every client.
struct ClosedNodes {
    /// Nil if the server does not say.
    private let inheritance: ACLInheritance?

    /// Asks the connected server for its `acl.inherit`.
    init(_ zk: ZooKeeper) async {
        inheritance = await Self.inheritance(of: zk)
    }

    /// Whether `keepsACL` can be true, so that the server has to be asked.
    static func isAtStake(_ live: [ACL], replacedBy acl: [ACL]) -> Bool {
        acl == ACL.openToAll && live != acl
    }

    /// - Parameter path: including any chroot.
    func keepsACL(_ live: [ACL], of path: Path, insteadOf acl: [ACL]) -> Bool {
        Self.isAtStake(live, replacedBy: acl) && inheritance?.passesOn(from: path) != false
    }

    /// The line for standard error about a node that keeps its ACL.
    func note(on path: Path) -> String {
        "\(path.shown) keeps its ACL instead of being opened to every client, because "
            + (inheritance == nil
                ? "only an administrator can see whether acl.inherit covers it"
                : "acl.inherit covers it")
    }

    private static func inheritance(of zk: ZooKeeper) async -> ACLInheritance? {
        guard let server = zk.connectedServer, let host = try? ConnectString(server).hosts.first,
            let words = try? WordClient(zk.configuration)
        else { return nil }
        let probe = FourLetterProbe(host: host.name, port: host.port, over: words.transport)
        guard let status = await probe.ask("srvr"), !status.isEmpty else { return nil }
        guard ServerSummary(status).version?.isAviary == true else { return ACLInheritance() }

        // A whitelist admits anybody to `conf`, and `diag` admits administrators.
        var text = await probe.ask("conf") ?? ""
        if !text.contains("serverId=") {
            text = (try? await words.answer(to: .diagnosis, inner: "conf", at: host))?.text ?? ""
        }
        guard text.contains("serverId=") else { return nil }

        let key = "acl.inherit="
        let value = text.split(separator: "\n").first { $0.hasPrefix(key) }?.dropFirst(key.count)
        return ACLInheritance((value ?? "").split(separator: ",").map { Path(String($0)) })
    }
}
