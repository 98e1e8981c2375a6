import AviaryCore
import AviaryText
import AviaryWire

/// The session passwords that a member issues and accepts, as its `conf` shows them.
struct SessionSecrets {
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

    /// Whether sessions can move between the two, in both directions.
    func exchangesSessions(with other: SessionSecrets) -> Bool {
        accepts(passwordsOf: other) && other.accepts(passwordsOf: self)
    }

    /// Whether sessions can move between the two, and still can after the next step.
    func fits(_ other: SessionSecrets) -> Bool {
        exchangesSessions(with: other) && sharesSecrets(with: other)
    }

    private func accepts(passwordsOf other: SessionSecrets) -> Bool {
        other.issuedSecret.map { secrets.contains($0) } ?? (step != .require)
    }

    /// During a replacement, one member may have a second secret that the other lacks. But each has
    /// the other's main secret, and there are never three.
    private func sharesSecrets(with other: SessionSecrets) -> Bool {
        if step == nil || other.step == nil { return true }
        return secrets.prefix(1).allSatisfy(other.secrets.contains)
            && other.secrets.prefix(1).allSatisfy(secrets.contains)
            && Set(secrets + other.secrets).count <= 2
    }
}

extension [SessionSecrets] {
    /// Takes out the member that fits the fewest others, until the rest fit each other. Of two that
    /// are equally odd, the later one goes.
    func separatingMinority() -> (majority: Self, minority: Self) {
        var majority = self
        var minority = Self()
        while true {
            let misfitCounts = majority.map { member in majority.count { !member.fits($0) } }
            guard let worst = misfitCounts.max(), worst > 0,
                let index = misfitCounts.lastIndex(of: worst)
            else { return (majority, minority) }
            minority.append(majority.remove(at: index))
        }
    }
}
