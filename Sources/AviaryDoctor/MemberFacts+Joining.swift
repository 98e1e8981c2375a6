import AviaryCore
import AviaryText
import AviaryWire

extension MemberFacts {
    /// Applies the checks `session-secrets`, `acl-inheritance` and `quota-enforcement` to a server that is
    /// about to join. A difference among the members themselves is not held against it.
    ///
    /// - Parameter members: those that will leave come last, so that they lose a tie.
    /// - Returns: how this server differs, as a phrase to follow its name. Nil if it fits, or if its `conf`
    ///   or that of all members is unknown.
    package func isolationDifference(from members: [MemberFacts]) -> String? {
        guard let own = SessionSecrets(self) else { return nil }
        let known = members.caughtUp.filter { $0.now.settings != nil }
        let joined = caughtUp(with: members)

        let majority = known.compactMap(SessionSecrets.init).separatingMinority().majority
        if let other = majority.first(where: { !own.fits($0) }) {
            return
                "has other sessionSecret keys than the members (\(own.keys), while \(other.name) "
                + "has \(other.keys)), so sessions could not move between them; copy a member's keys "
                + "and secrets to it"
        }

        let inherited = ACLInheritance(joined.now.inheritedPaths)
        for path in ACLInheritance((known + [joined]).flatMap(\.now.inheritedPaths)).paths {
            let inherits = inherited.passesOn(from: path)
            let differingCount = known.count {
                ACLInheritance($0.now.inheritedPaths).passesOn(from: path) != inherits
            }
            if differingCount * 2 > known.count {
                return
                    "\(inherits ? "inherits" : "does not inherit") ACLs below \(path.shown), unlike "
                    + "the members; give it their acl.inherit"
            }
        }

        guard let enforces = joined.now.enforcesQuotas else { return nil }
        let theirs = known.compactMap(\.now.enforcesQuotas)
        if theirs.count(where: { $0 != enforces }) * 2 > theirs.count {
            return "\(enforces ? "enforces" : "does not enforce") hard quotas, unlike the members; "
                + "give it enforceQuota=\(!enforces)"
        }
        return nil
    }

    /// Whether some of these servers enforce hard quotas, while this one or all the members do not show
    /// whether they do.
    package func hasUncomparedQuotas(with members: [MemberFacts]) -> Bool {
        let theirs = members.compactMap(\.now.enforcesQuotas)
        guard let enforces = caughtUp(with: members).now.enforcesQuotas else {
            return theirs.contains(true)
        }
        return enforces && theirs.isEmpty
    }
}
