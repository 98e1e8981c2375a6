import AviaryCore
import AviaryWire
import Logging

extension Logger {
    func log(_ excess: QuotaExcess) {
        warning(
            "quota exceeded",
            metadata: [
                "path": "\(excess.root)", "limit": "\(excess.limit.rawValue)",
                "allowed": "\(excess.allowed)", "wanted": "\(excess.wanted)",
            ])
    }

    func log(_ refusal: TenantRefusal) {
        warning(
            "a tenant has reached a limit, so its requests fail with SystemError; see \"A tenant is full\" in operate.md",
            metadata: [
                "tenant": "\(refusal.tenant)", "limit": "\(refusal.limit.rawValue)",
                "allowed": "\(refusal.allowed)",
            ])
    }

    func log(_ refused: RefusedTopLevelNode) {
        var metadata: Metadata = ["path": "\(refused.path)"]
        metadata["client"] = refused.client.map { "\($0.scheme):\($0.id)" }

        guard let command = refused.command else {
            return warning(
                "a client may not create a top-level node; see \"Applications that need a setting\" in tenants.md",
                metadata: metadata)
        }
        metadata["command"] = "\(command)"
        warning(
            "a client may not create a top-level node; give it its subtree as a chroot, or, if it should own this node, run the command as the superuser, adding --server and either --client-dir or --auth before the word create",
            metadata: metadata)
    }
}

extension RefusedTopLevelNode {
    /// The command that gives the node to the client. It changes no existing node.
    ///
    /// An administrator will paste it, and the client chose the path. So there is none if a shell, or
    /// the syntax of ACLs, could read more into the path or the identity.
    fileprivate var command: String? {
        guard canBeProvided, let client else { return nil }
        let isPlain = "\(path)\(client.id)".allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "/._-=,@ ".contains($0))
        }
        guard isPlain else { return nil }
        return "aviary shell create '\(path)' '' '\(client.scheme):\(client.id):cdrwa'"
    }
}
