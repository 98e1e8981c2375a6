import AviaryCore
import AviaryWire
import Zab

/// Checks of access control, versions and certificates.
extension DoctorCheck {
    static let safety = [
        openRoot, openToAll, lockedOut, versions, certificates,
        revocations, audit,
    ]

    private static let audit = ofValues("audit") { member, _ in
        guard member.growth("audit_lines_dropped") ?? 0 > 0 else { return nil }
        return (
            .soon, "\(member.name) is dropping audit lines.",
            "Check the directory and the disk of audit.file."
        )
    }

    private static let logInRemedy =
        "log in as a user who may read the ACL of /, \(Diagnosis.waysToLogIn)"

    /// Reported only if authentication is in use. Without it, an open root is ZooKeeper's normal
    /// state, and there is no identity to restrict the root to.
    private static let openRoot = DoctorCheck("open-root") { facts in
        guard let root = facts.rootAccess else { return .missing(logInRemedy) }
        let hasIdentities =
            facts.isAuthenticated
            || facts.serving.contains { $0.now.setting("secureClientPort") ?? 0 > 0 }
        guard hasIdentities, root.isOpen else { return .nothing }
        return .all([
            (
                .soon, "The root is open: any client can change the ACL of / or delete below it.",
                "Give each application its subtree. Then, as the administrator, run "
                    + "aviary shell setAcl / auth::cdrwa,world:anyone:r"
            )
        ])
    }

    private static let openToAll = DoctorCheck("open-to-all") { facts in
        guard let root = facts.rootAccess else { return .missing(logInRemedy) }
        // Only Apache's servers are affected: in Aviary, the ACL of `/` makes no administrator.
        let names = facts.members.filter { $0.isAdminOpen && $0.now.version?.isAviary == false }
        guard root.isOpen, !names.isEmpty else { return .nothing }

        // Apache asks for all permissions, which a member's report does not tell apart.
        guard let acl = facts.rootACL else { return .missing(logInRemedy) }
        guard acl.contains(where: { $0.identity.scheme == "world" && $0.permissions == .all })
        else { return .nothing }
        return .all(
            names.map {
                (
                    .serious,
                    "Whoever reaches port 8080 of \($0.name) can copy and replace the whole tree.",
                    "Set admin.serverAddress=127.0.0.1, or admin.snapshot.enabled=false and "
                        + "admin.restore.enabled=false; and give / an ACL."
                )
            })
    }

    private static let lockedOut = DoctorCheck("locked-out") { facts in
        guard let root = facts.rootAccess else { return .missing(logInRemedy) }
        let hasSuperuser = facts.serving.contains { $0.now.settings?["hasSuperuser"] == "true" }
        guard root.isLocked, !hasSuperuser else { return .nothing }
        return .all([
            (
                .soon, "Nobody can change the ACL of / any more.",
                "Start one member with DigestAuthenticationProvider.superDigest, log in as super, and use "
                    + "setAcl."
            )
        ])
    }

    /// Releases that are known to lose acknowledged writes.
    private static let losing = ["3.9.3": "ZOOKEEPER-4925"]

    private static let versions = DoctorCheck("versions") { facts in
        var found: [(Finding.Severity, problem: String, advice: String)] = []
        let known = facts.serving.compactMap { member in
            member.now.version.map { (member.name, $0) }
        }
        for (name, version) in known where !version.isAviary {
            guard let bug = losing[version.number] else { continue }
            found.append(
                (
                    .serious,
                    "\(name) runs \(version.number), which can lose committed writes (\(bug)).",
                    "Upgrade the followers first, the leader last."
                ))
        }
        let numbers = Set(known.filter { !$0.1.isAviary }.map(\.1.number))
        if numbers.count > 1 {
            let list = known.map { "\($0.0) runs \($0.1.number)" }.joined(separator: ", ")
            found.append(
                (.note, "The versions differ: \(list).", "Finish the upgrade, the leader last."))
        }
        return .all(found)
    }

    /// The minimum number of bytes that one revocation adds to a CRL. Smaller differences are
    /// ignored, because the signatures of equal lists can differ by a few bytes.
    private static let revocationByteCount = 20.0

    private static let revocations = DoctorCheck("revocations") { facts in
        if !facts.hasAnswer(to: "mntr") { return .lacking("mntr") }
        let known = facts.serving.compactMap { member in
            member.now.value("tls_crl_bytes").map { (member.name, $0) }
        }
        let longest = known.map(\.1).max() ?? 0
        let shorter = known.filter { $0.1 + revocationByteCount <= longest }.map { name, _ in
            "\(name) has shorter revocation lists than other members, and may accept revoked certificates."
        }
        let outdated = facts.serving.filter { $0.now.value("tls_crl_missing_entries") ?? 0 > 0 }.map
        {
            "\($0.name) has revocation lists that lack earlier entries, which it still enforces."
        }
        let advice =
            "Copy the current CRL files to it, and check ssl.crlFile and ssl.quorum.crlFile."
        return .all((shorter + outdated).map { (.soon, $0, advice) })
    }

    private static let fewestDays = 30

    private static let certificates = DoctorCheck("certificates") { facts in
        let isUnknown = facts.members.allSatisfy {
            $0.certificateDaysLeft == nil && $0.now.values == nil && $0.now.settings == nil
        }
        if isUnknown { return .lacking("conf") }
        return .all(
            facts.members.compactMap { member in
                if member.now.value("tls_reload_failed") == 1 {
                    return (
                        .serious, "The changed certificate files of \(member.name) were refused.",
                        "Correct them before it restarts. Its log says why, and it still uses the old ones."
                    )
                }
                let days =
                    [
                        member.certificateDaysLeft,
                        member.now.value("tls_certificate_days_left").map { Int($0) },
                    ]
                    .compactMap(\.self).min()
                guard let days, days < fewestDays else { return nil }
                return (
                    days < 0 ? .serious : .soon,
                    "The certificate of \(member.name) or its CA \(days < 0 ? "has expired" : "expires in \(days) days").",
                    "Put a new one in its place. Aviary needs no restart; Apache's server needs one unless "
                        + "client.certReload=true."
                )
            } + facts.members.compactMap(expiringClient) + facts.members.compactMap(agedClient))
    }

    private static func expiringClient(of member: MemberFacts) -> (
        Finding.Severity, problem: String, advice: String
    )? {
        guard let (days, state) = expiry("tls_client_certificate_days_left", of: member) else {
            return nil
        }
        return (
            days < 0 ? .serious : .soon, "The certificate of a client of \(member.name) \(state).",
            "The server's log names it. Renew it, and restart that client."
        )
    }

    /// No problem by itself, since a connection keeps its certificate when the client gets a new one.
    private static func agedClient(of member: MemberFacts) -> (
        Finding.Severity, problem: String, advice: String
    )? {
        guard let (_, state) = expiry("tls_aged_client_certificate_days_left", of: member) else {
            return nil
        }
        return (
            .remark, "A client connected to \(member.name) with a certificate that now \(state).",
            "The server's log names it. Check that the client has a new one for its next connection."
        )
    }

    /// The days left on a client's certificate, and a phrase for them; nil unless they are few.
    private static func expiry(_ key: String, of member: MemberFacts) -> (Int, String)? {
        guard let days = member.now.values?[key].flatMap({ Int($0) }), days < fewestDays else {
            return nil
        }
        return (
            days,
            days < 0 ? "has expired, so it cannot reconnect with that" : "expires in \(days) days"
        )
    }
}
