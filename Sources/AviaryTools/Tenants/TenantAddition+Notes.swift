import AviaryBulkTools
import AviaryClient
import AviaryConfiguration
import AviaryCore
import AviaryDoctor
import AviaryText

/// The gaps that remain in a tenant's protection, each with the command that closes it.
extension TenantAddition {
    func notes(after closing: SubtreeCloser.Counts?, created isCreated: Bool) async throws
        -> [String]
    {
        var notes = settingsNotes + (try await aclNotes(created: isCreated))

        if let count = closing?.published, count > 0 {
            notes.append(
                "an ACL of their own keeps an entry for world on \(Words.count(count, "node")); to "
                    + "list them, run: \(command.connection.command("doctor", "--only open-nodes"))"
            )
        }
        if let certificate = own?.certificate, !needsCertificate, !certificate.isValid {
            notes.append(
                "its certificate is revoked; for a new one, run: aviary certificates renew "
                    + "\(Words.forShell(certificate.ensemble.path)) clients/\(name)")
        }
        return notes
    }

    private var settingsNotes: [String] {
        var notes: [String] = []
        if !inheritsACLs {
            notes.append(
                "ACLs are not inherited, so new nodes below \(name.subtree) are open to every client; "
                    + "run this, and then close those that exist with --close: "
                    + command.connection.command("config set", "acl.inherit=/"))
        }

        notes += editor.members.compactMap { $0.facts?.now }.privacyGaps.map {
            "\($0.problem) \($0.advice)"
        }

        let overridden = editor.members(defining: entry.prefix)
        if !overridden.isEmpty {
            notes.append(
                "the lines \(entry.prefix)* in the zoo.cfg of \(overridden.names) no longer have an "
                    + "effect; remove them")
        }
        return notes
    }

    private func aclNotes(created isCreated: Bool) async throws -> [String] {
        var notes: [String] = []
        if try await isChangeableByAll(.root) {
            notes.append(
                "the root is open, so any client can replace \(name.subtree) while it is empty; once no "
                    + "application creates top-level nodes, run as the superuser: "
                    + command.connection.command("shell", "setAcl / auth::cdrwa,world:anyone:r"))
        }
        if try await isChangeableByAll(ReservedPath.zookeeper) {
            notes.append(
                "/zookeeper is open, so any client can change it; run as the superuser: "
                    + command.connection.command(
                        "shell", "setAcl /zookeeper auth::cdrwa,world:anyone:r"))
        }
        if try await isChangeableByAll(ReservedPath.quota) {
            notes.append(
                "any client can change the quotas; run as the superuser: "
                    + command.connection.command("shell", "setAcl -R /zookeeper/quota auth::cdrwa"))
        }

        let top = try await topNode()
        let close = command.connection.command("tenant add", "\(name) --close")
        switch top {
        case .acl(let acl) where acl.isOpenToAll:
            notes.append(
                "\(name.subtree) exists, and is open to every client; once the application connects with "
                    + "its identity, run: \(close)")
        case .acl(let acl)
        where !SubtreeTransfer(top: top, owner: identity, subject: nil, closes: false).admitsOwner:
            notes.append(
                "this identity cannot use \(name.subtree), whose ACL is \(Words.acl(acl.withoutHashes)); "
                    + "to take the subtree away from those who have it now, run: \(close)")
        case .hidden where isNew && !isCreated:
            notes.append(
                "only the superuser can see whether this identity may use \(name.subtree); to check "
                    + "that, repeat the command as the superuser")
        case .acl, .hidden, .missing: break
        }
        return notes
    }

    func topNode() async throws -> TopNode {
        do {
            return try await visibleACL(of: name.subtree).map { .acl($0) } ?? .hidden
        } catch let error as ClientError where error.refusal == .noNode {
            return .missing
        }
    }

    private func isChangeableByAll(_ path: Path) async throws -> Bool {
        try await visibleACL(of: path)?.worldPermissions.isDisjoint(with: [
            .create, .delete, .admin,
        ])
            == false
    }

    /// Nil if the caller may not read it. The node is then not open.
    private func visibleACL(of path: Path) async throws -> [ACL]? {
        do throws(ClientError) {
            return try await editor.zk.retrying { () throws(ClientError) in
                try await editor.zk.getACL(path).acl
            }
        } catch {
            guard error.refusal == .noAuth else { throw error }
            return nil
        }
    }
}
