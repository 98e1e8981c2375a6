import AviaryCore
import AviaryText
package import AviaryWire

/// Checks of `acl.inherit` and `sessionSecret.*`. They find nothing unless a member has those keys.
extension DoctorCheck {
    static let isolation = [sessionSecrets, inheritance, openNodes]

    private typealias Found = (Finding.Urgency, problem: String, advice: String)

    private static let sessionSecrets = DoctorCheck("session-secrets", comparesMembers: true) {
        facts in
        let members = facts.members.compactMap(MemberPasswords.init)
        if members.isEmpty { return .lacking("conf") }

        if let problem = refusal(among: members) ?? difference(among: members) {
            return .all([problem])
        }
        return .all(
            [unfinishedStep(of: members) ?? finishedStep(of: members)].compactMap(\.self))
    }

    /// A session that moves from one member to the other expires. So the advice makes the refusing
    /// members accept more: restarting the issuer first would move its sessions to them.
    private static func refusal(among members: [MemberPasswords]) -> Found? {
        for issuer in members {
            let refusing = members.filter { !$0.accepts(passwordsOf: issuer) }
            guard let first = refusing.first else { continue }

            let remedy =
                if first.step == nil {
                    "Aviary 1.1 or later, the secret and sessionSecret.step=accept; Apache and earlier releases can run only beside that step"
                } else if issuer.issuedSecret == nil {
                    "sessionSecret.step=issue"
                } else {
                    "the secret of \(issuer.name) as sessionSecret.otherFile"
                }
            return (
                .serious,
                "\(names(of: refusing)) would refuse the session passwords of \(issuer.name), so sessions that move expire.",
                "First restart those that refuse, with \(remedy). Then bring all members to the same keys, one step at a time; see tenants.md."
            )
        }
        return nil
    }

    /// Nothing is refused yet, but the next step would bring it about.
    private static func difference(among members: [MemberPasswords]) -> Found? {
        let keyed = members.filter { $0.step != nil }
        for one in keyed {
            let others = keyed.filter { !$0.sharesSecrets(with: one) }
            if others.isEmpty { continue }
            return (
                .soon,
                "The session secrets of \(one.name) differ from those of \(names(of: others)), so the next step would expire sessions.",
                "Give all members the same files, and restart those whose files change. conf shows a fingerprint of each."
            )
        }
        return nil
    }

    /// Healthy by itself, but the operator must not take the next step yet.
    private static func unfinishedStep(of members: [MemberPasswords]) -> Found? {
        if Set(members.map(\.keys)).count == 1 { return nil }
        let list = members.map { "\($0.name) has \($0.keys)" }.joined(separator: "; ")
        return (
            .remark, "A step of the session secret is not finished: \(list).",
            "Restart the remaining members with the same keys, and wait for maxSessionTimeout, before the next step."
        )
    }

    /// Confirms each step after which another is due.
    private static func finishedStep(of members: [MemberPasswords]) -> Found? {
        guard let member = members.first, let step = member.step else { return nil }
        let isFinal = step == .require && !member.hasOtherSecret
        if isFinal { return nil }
        return (
            .remark, "All members have sessionSecret.step=\(member.keys).",
            step == .require
                ? "They accept the passwords of both secrets. Finish the replacement; see tenants.md."
                : "Until require, they accept passwords that any client can compute; see tenants.md."
        )
    }

    private static func names(of members: [MemberPasswords]) -> String {
        members.map(\.name).joined(separator: ", ")
    }

    /// Only the leader's key has an effect, but any member may come to lead.
    private static let inheritance = DoctorCheck("acl-inheritance", comparesMembers: true) {
        facts in
        let known = facts.members.filter { $0.now.settings != nil }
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
                        : "Give it the others' acl.inherit and Aviary 1.1 or later, and restart it. To stop inheriting, remove the key from all members."
                )
            })
    }

    /// An owner may open a node on purpose, so this never affects the exit status.
    private static let openNodes = DoctorCheck("open-nodes") { facts in
        if facts.members.allSatisfy({ $0.now.settings == nil }) { return .lacking("conf") }
        if facts.members.allSatisfy(\.now.inheritedPaths.isEmpty) { return .nothing }

        guard let open = facts.openNodes else {
            return .all([
                (
                    .remark, "Nodes that are open to every client were not looked for.",
                    "To list them, run aviary doctor as an administrator, while a member serves."
                )
            ])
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
            let first = coversAll ? "" : "set acl.inherit=/ on all members, and then "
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

extension MemberSample {
    /// The paths of `acl.inherit`.
    package var inheritedPaths: [Path] {
        (settings?["acl.inherit"] ?? "").split(separator: ",").map { Path($0) }
    }
}

/// The session passwords that a member issues and accepts, as its `conf` shows them.
private struct MemberPasswords {
    let name: String
    /// Nil without a secret, as for Apache's servers.
    let step: SessionPasswords.Step?
    /// The fingerprints of its secrets, the main one first.
    private let secrets: [String]

    init?(_ member: MemberFacts) {
        guard let settings = member.now.settings else { return nil }
        name = member.name
        step = settings["sessionSecret.step"].flatMap(SessionPasswords.Step.init)
        secrets = ["fingerprint", "otherFingerprint"].compactMap { settings["sessionSecret.\($0)"] }
    }

    /// As in `require with 1a2b and 3c4d`.
    var keys: String {
        guard let step else { return "no secret" }
        return "\(step.rawValue) with \(Path.shown(Array(secrets.joined(separator: " and ").utf8)))"
    }

    var hasOtherSecret: Bool { secrets.count > 1 }

    /// Nil if it issues Apache's passwords.
    var issuedSecret: String? { step == .accept ? nil : secrets.first }

    func accepts(passwordsOf other: MemberPasswords) -> Bool {
        other.issuedSecret.map { secrets.contains($0) } ?? (step != .require)
    }

    /// During a replacement, one member may have a second secret that the other lacks. But each has
    /// the other's main secret, and there are never three.
    func sharesSecrets(with other: MemberPasswords) -> Bool {
        secrets.prefix(1).allSatisfy(other.secrets.contains)
            && other.secrets.prefix(1).allSatisfy(secrets.contains)
            && Set(secrets + other.secrets).count <= 2
    }
}
