import TestSupport
import Testing

@testable import AviaryTools

@Suite(.unit)
struct MemberPasswordsTests {
    private static func passwords(member: String, superuser: String) throws -> MemberPasswords {
        let variables = ContainerVariables([
            "ZOO_QUORUM_LEARNER_USER": "member", "ZOO_QUORUM_LEARNER_PASSWORD": member,
            "ZOO_QUORUM_SERVER_USERS": "member", "ZOO_QUORUM_SERVER_PASSWORDS": member,
            "AVIARY_SUPERUSER_PASSWORD": superuser,
        ])
        return try #require(MemberPasswords(variables))
    }

    @Test(arguments: [("new", "old", true), ("old", "new", true), ("new", "new", false)])
    func `pods share a login unless both secrets differ`(
        member: String, superuser: String, isShared: Bool
    ) throws {
        let old = try Self.passwords(member: "old", superuser: "old")
        let new = try Self.passwords(member: member, superuser: superuser)
        #expect(new.isAccepted(by: old) == isShared)
        #expect(old.isAccepted(by: new) == isShared)
    }

    @Test func `without a superuser there is no fallback`() throws {
        let old = try Self.passwords(member: "old", superuser: "")
        let new = try Self.passwords(member: "new", superuser: "")
        #expect(old.fallback == nil)
        #expect(!new.isAccepted(by: old))
    }

    @Test func `every version derives the same fallback`() throws {
        let passwords = try Self.passwords(member: "any", superuser: "secret")
        #expect(passwords.fallback == "Qb8sHx1ZLwefUuApkbap7XkuHykefvEOAjha1yXkmDA=")
    }

    @Test(
        arguments: [(0, .replaced), (119, .replaced), (120, .old)] as [(Int, PasswordHistory.Age)])
    func `a pod is cut off only if the second secret changes before the first is delivered`(
        secondsBetween: Int, expected: PasswordHistory.Age
    ) throws {
        var now = ContinuousClock.now
        var history = PasswordHistory(try Self.passwords(member: "old", superuser: "old"), at: now)
        #expect(history.age(at: now) == .initial)
        now += PodList.volumeDelay
        history.replace(with: try Self.passwords(member: "new", superuser: "old"), at: now)
        #expect(history.age(at: now) == .old)
        now += .seconds(secondsBetween)
        history.replace(with: try Self.passwords(member: "new", superuser: "new"), at: now)
        #expect(history.age(at: now) == expected)
        #expect(history.age(at: now + PodList.volumeDelay) == .old)
    }
}
