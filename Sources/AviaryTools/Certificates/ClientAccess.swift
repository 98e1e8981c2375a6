import AviaryConfiguration
import AviaryCore
import AviaryWire

/// How an ensemble from `aviary init` keeps its clients apart.
struct ClientAccess {
    var isRootClosed = false
    var inheritance = ACLInheritance()
    /// Whether the servers accept only session passwords from their secret.
    var protectsSessions = false

    static let isolated = ClientAccess(
        isRootClosed: true, inheritance: ACLInheritance([.root]), protectsSessions: true)

    /// The top-level node that a client owns; nil if the root is open, or the client gets none.
    func subtree(of client: String) -> String? {
        isRootClosed ? SecuredEnsemble.subtree(of: client) : nil
    }

    /// Whether the nodes that a client creates with the default ACL get their parent's.
    func inherits(for client: String) -> Bool {
        inheritance.passesOn(from: subtree(of: client).map { Path($0) } ?? .root)
    }
}

extension ClientAccess {
    /// Reads the settings of an existing directory. Like a new server, a new client goes by the
    /// first server that is not revoked.
    init(of servers: [ServerFolder]) {
        let settings = servers.first { !$0.isRevoked }?.settings ?? [:]
        let paths = (settings["acl.inherit"] ?? "").split(separator: ",")
        self.init(
            isRootClosed: servers.contains {
                $0.settings["initialTree.closeRoot"]?.lowercased() == "true"
            },
            inheritance: ACLInheritance(paths.map { Path(String($0).trimmed) }),
            protectsSessions: settings["sessionSecret.step"]?.lowercased() == "require")
    }
}
