import AviaryCore
import AviaryText
package import AviaryWire

/// Checks of the ensemble's settings, `acl.inherit`, `enforceQuota` and `sessionSecret.*`. They find nothing unless
/// a member has those keys.
extension DoctorCheck {
    static let isolation = [
        sessionSecrets, ensembleSettings, inheritance, quotaEnforcement, openNodes, tenantPrivacy,
        fullTenants,
    ]

    private typealias Found = (Finding.Severity, problem: String, advice: String)

    private static let sessionSecrets = DoctorCheck("session-secrets", comparesMembers: true) {
        facts in
        let members = facts.members.compactMap(SessionSecrets.init)
        if members.isEmpty { return .lacking("conf") }

        let (majority, minority) = members.separatingMinority()
        if !minority.isEmpty { return .all(minority.compactMap { misfit($0, among: majority) }) }
        return .all(
            [unfinishedStep(of: members) ?? finishedStep(of: members)].compactMap(\.self))
    }

    private static func misfit(_ odd: SessionSecrets, among majority: [SessionSecrets]) -> Found? {
        if let other = majority.first(where: { !odd.exchangesSessions(with: $0) }) {
            return (
                .serious,
                "\(odd.name) has other session keys than the rest: \(odd.keys), while \(other.name) has \(other.keys). Sessions cannot move between them, and may expire.",
                "Restart only \(odd.name), with \(bridge(from: odd, to: other)). Wait for maxSessionTimeout, and then give it the others' keys; see tenants.md."
            )
        }

        // Nothing is refused yet, but the next step would bring it about.
        guard let other = majority.first(where: { !odd.fits($0) }) else { return nil }
        return (
            .soon,
            "The session secrets of \(odd.name) differ from those of the rest, so after the next step sessions could not move.",
            "Give it the files of \(other.name), and restart it. conf shows a fingerprint of each."
        )
    }

    /// The keys with which a member still accepts its own clients' passwords, and issues those of the rest.
    private static func bridge(from odd: SessionSecrets, to other: SessionSecrets) -> String {
        if other.issuedSecret == nil { return "its own secret and sessionSecret.step=accept" }

        let secret = "the sessionSecret.file of \(other.name)"
        if odd.issuedSecret != nil {
            return "\(secret), and its own present secret as sessionSecret.otherFile"
        }
        let release = odd.step == nil ? ", on Aviary 1.1 or later" : ""
        return "\(secret) and sessionSecret.step=issue\(release)"
    }

    /// Healthy by itself, but the operator must not take the next step yet. A repaired member looks the
    /// same as the first member of a step, so the advice must not say which keys are right.
    private static func unfinishedStep(of members: [SessionSecrets]) -> Found? {
        if Set(members.map(\.keys)).count == 1 { return nil }
        let list = members.map { "\($0.name) has \($0.keys)" }.joined(separator: "; ")
        return (
            .remark, "A step of the session secret is not finished: \(list).",
            "If you are repairing a member, leave the others as they are: wait for maxSessionTimeout, and then give it their keys. If you are taking a step of tenants.md on all members, restart those that have not taken it, and wait for maxSessionTimeout before the next."
        )
    }

    /// Confirms each step after which another is due.
    private static func finishedStep(of members: [SessionSecrets]) -> Found? {
        guard let member = members.first, let step = member.step else { return nil }
        let isFinal = step == .require && !member.hasOtherSecret
        if isFinal { return nil }
        return (
            .remark, "All members have sessionSecret.step=\(member.keys).",
            step == .require
                ? "They accept the passwords of both secrets. Finish the replacement; see tenants.md."
                : "Until require, they accept passwords that follow from a session's id; see tenants.md."
        )
    }

    /// Each member enforces tenants, grants and blocks itself, so one that ignores them matters at once.
    private static let ensembleSettings = DoctorCheck("ensemble-settings") { facts in
        if facts.members.allSatisfy({ $0.now.settings == nil }) { return .lacking("conf") }

        let keys = facts.members.newestSettings?.nodeKeys ?? []
        let needsOnlyLeader = keys.allSatisfy { ["acl.inherit", "enforceQuota"].contains($0) }
        let ignoring = facts.members.filter { $0.ignoresSettings(of: facts.members) }
        let found: [Found] = ignoring.map { member in
            (
                needsOnlyLeader && member.now.mode != .leader ? .soon : .serious,
                "\(member.name) ignores the ensemble's settings, and enforces only those in its own zoo.cfg.",
                "Run it on Aviary 2.0 or later. If you are going back to an earlier release, paste the output of aviary config show into each zoo.cfg, and continue with the other members; see docs/upgrade.md."
            )
        }

        return .all(
            found
                + facts.serving.flatMap { member in
                    member.now.skippedSettings.map { reason -> Found in
                        (
                            .soon,
                            "\(member.name) skips a setting: \(Path.shown(Array(reason.utf8))).",
                            "Correct it with aviary config set or unset, or in that member's zoo.cfg."
                        )
                    }
                })
    }

    /// The advice for a member that lacks a setting of the others.
    private static func advice(
        toShare setting: String, with member: MemberFacts, in facts: EnsembleFacts
    )
        -> String
    {
        if facts.members.contains(where: \.now.ignoresEnsembleSettings) {
            return
                "Write \(setting) into the zoo.cfg of \(member.name), and restart it. To stop using the key, remove it from all members and the ensemble's settings."
        }
        return
            "Set it for all members: aviary config set \(Words.forShell(setting)). To stop using the key, remove it from every zoo.cfg, and run aviary reload."
    }

    /// Only the leader's key has an effect, but any member may come to lead.
    private static let inheritance = DoctorCheck("acl-inheritance", comparesMembers: true) {
        facts in
        let known = facts.members.caughtUp.filter { $0.now.settings != nil }
        if known.isEmpty { return .lacking("conf") }

        let wanted = ACLInheritance(known.flatMap(\.now.inheritedPaths))
        return .all(
            known.compactMap { member in
                let own = ACLInheritance(member.now.inheritedPaths)
                let missing = wanted.paths.filter { !own.passesOn(from: $0) }
                if missing.isEmpty { return nil }

                let paths = missing.map(\.shown).joined(separator: ", ")
                return (
                    member.now.mode == .leader ? .serious : .soon,
                    "\(member.name) does not inherit ACLs below \(paths), as other members do. While it leads, new nodes there are open.",
                    member.now.version?.isAviary == false
                        ? "Apache's server cannot inherit: replace it with Aviary."
                        : advice(toShare: "acl.inherit=\(wanted.text)", with: member, in: facts)
                            + (member.now.ignoresEnsembleSettings
                                ? " It needs Aviary 1.1 or later." : "")
                )
            })
    }

    /// As with `acl.inherit`, only the leader's key has an effect.
    private static let quotaEnforcement = DoctorCheck("quota-enforcement", comparesMembers: true) {
        facts in
        let known = facts.members.caughtUp.filter { $0.now.settings != nil }
        if known.isEmpty { return .lacking("conf") }

        let unknown = known.filter { $0.now.enforcesQuotas == nil }
        let names = unknown.map(\.name).joined(separator: ", ")
        let remedy =
            "compare enforceQuota in the members' zoo.cfg, since conf does not show it on \(names)"
        guard known.contains(where: { $0.now.enforcesQuotas == true }) else {
            return unknown.isEmpty ? .nothing : .inapplicable(remedy: remedy)
        }

        let found: [Found] = known.filter { $0.now.enforcesQuotas == false }.map { member in
            (
                member.now.mode == .leader ? .serious : .soon,
                "\(member.name) does not enforce hard quotas, as other members do. While it leads, writes beyond them succeed.",
                advice(toShare: "enforceQuota=true", with: member, in: facts)
            )
        }
        if unknown.isEmpty { return .all(found) }

        let remark = (
            problem:
                "Other members enforce hard quotas, but conf does not show whether \(names) would.",
            advice: "Apache and Aviary 1.1 do not show enforceQuota. Check that it is true there."
        )
        if found.isEmpty { return .inapplicable(remedy: remedy, remark: remark) }
        return .all(found + [(.remark, remark.problem, remark.advice)])
    }

    /// A site may trust its tenants that far, so these never affect the exit status.
    private static let tenantPrivacy = DoctorCheck("tenant-privacy") { facts in
        let known = facts.serving.map(\.now).filter { $0.settings != nil }
        if known.isEmpty { return .lacking("conf") }

        let hasTenants = known.contains { sample in
            sample.settings?.keys.contains { $0.contains(".tenant.") && $0.hasSuffix(".identity") }
                == true
        }
        guard hasTenants else { return .nothing }
        return .all(known.privacyGaps.map { (.remark, $0.problem, $0.advice) })
    }

    /// The same share as in the alert.
    private static let nearlyFull = 0.8

    private static let fullTenants = DoctorCheck("tenant-full") { facts in
        let known = facts.serving.filter { $0.now.values != nil }
        if known.isEmpty { return .lacking("mntr") }

        let suffix = "_tenant_fullness_ratio"
        let keys = Set(known.flatMap { $0.now.values?.keys.filter { $0.hasSuffix(suffix) } ?? [] })
        return .all(
            keys.sorted().compactMap { key -> Found? in
                let fullness = known.compactMap { $0.now.value(key) }.max() ?? 0
                guard fullness >= nearlyFull else { return nil }
                return (
                    .soon,
                    "The tenant \(key.dropLast(suffix.count)) uses \((100 * fullness).whole)% of one of its limits; beyond 100%, its requests are refused.",
                    "aviary tenant list shows which. Look for a leak in the application, or raise the limit with aviary tenant add."
                )
            })
    }

    /// An owner may open a node on purpose, so open nodes never affect the exit status.
    private static let openNodes = DoctorCheck("open-nodes") { facts in
        if facts.members.allSatisfy({ $0.now.settings == nil }) { return .lacking("conf") }
        if facts.members.allSatisfy(\.now.inheritedPaths.isEmpty) {
            return .inapplicable(
                remedy:
                    "run aviary config set acl.inherit=/ as tenants.md describes; until then, new nodes are open by default"
            )
        }

        guard let open = facts.openNodes else {
            return .inapplicable(
                remedy: "log in as an administrator, while a member serves",
                remark: (
                    "Nodes that are open to every client were not looked for.",
                    "To list them, run aviary doctor as an administrator, while a member serves."
                ))
        }

        var found: [Found] = open.missing.map {
            (
                .remark, "acl.inherit lists \(Path($0).shown), which does not exist.",
                "If that path is mistyped, the subtree that was meant is not protected."
            )
        }
        if !open.tops.isEmpty {
            let more = open.omittedTopCount > 0 ? ", and \(open.omittedTopCount) more" : ""
            let tops = open.tops.map { Path($0).shown }.joined(separator: ", ")
            let coversAll = facts.members.contains { $0.now.inheritedPaths == [.root] }
            let first = coversAll ? "" : "run aviary config set acl.inherit=/ and then "
            found.append(
                (
                    .remark,
                    "Despite acl.inherit, every client has access to \(Words.count(open.count, "node")), at or below \(tops)\(more).",
                    "Unless that is meant, \(first)give each to its owner with aviary shell setAcl. Never use -R on / or /zookeeper; see tenants.md."
                ))
        }
        return .all(found)
    }
}

extension [MemberSample] {
    /// What these members let one tenant learn of another, or do to it, despite ACLs.
    package var privacyGaps: [(problem: String, advice: String)] {
        let settings = compactMap(\.settings)
        var gaps: [(problem: String, advice: String)] = []
        if settings.contains(where: { $0["sessionSecret.step"] != "require" }) {
            gaps.append(
                (
                    "Without a session secret in force, a client that sees a session's id can take it over.",
                    "Follow \"Protect the sessions of a running ensemble\" in tenants.md."
                ))
        }

        let allowed = settings.flatMap {
            $0["allowedWords"]?.split(separator: ", ") ?? []
        }
        let revealing = ["dump", "wchc", "wchp", "hash"].filter { word in
            allowed.contains { $0 == word || $0 == "*" }
        }
        if !revealing.isEmpty {
            gaps.append(
                (
                    "Every client may send \(revealing.joined(separator: ", ")), and so learn of other tenants' nodes.",
                    "List only other words in 4lw.commands.whitelist, and restart the members one at a time."
                ))
        }
        return gaps
    }
}

extension MemberSample {
    /// The value of `enforceQuota` in force; nil if `conf` does not show it, as on Apache's servers.
    package var enforcesQuotas: Bool? { settings?["enforceQuota"].flatMap { Bool($0) } }

    /// The paths of `acl.inherit` in force.
    package var inheritedPaths: [Path] {
        (settings?["acl.inherit"] ?? "").split(separator: ",").map { Path($0) }
    }
}
