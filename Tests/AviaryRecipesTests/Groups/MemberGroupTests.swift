import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct MemberGroupTests {
    @Test func `members are listed in join order until they leave`() async throws {
        try await withSessions { _, one, other in
            let group = MemberGroup(one, at: "/services/web")
            #expect(try await group.members().isEmpty)
            try await group.withMembership("b", "10.0.0.1:80") { me in
                #expect(me.path == "/services/web/b")
                let others = MemberGroup(other, at: "/services/web")
                try await others.withMembership("a", "10.0.0.2:80") { _ in
                    let members = try await others.members()
                    #expect(members.map(\.id) == ["b", "a"])
                    #expect(members.map(\.text) == ["10.0.0.1:80", "10.0.0.2:80"])
                    #expect(members.map(\.session) == [one.sessionID, other.sessionID])
                }
                #expect(try await group.members().map(\.id) == ["b"])
            }
            #expect(try await group.members().isEmpty)
        }
    }

    @Test func `members created in one transaction are ordered by path`() async throws {
        try await withSessions { _, one, _ in
            let names = (0..<10).map { "\($0)" }
            try await one.create("/group")
            var multi = Multi()
            for name in names.reversed() { multi.create("/group" / name, mode: .ephemeral) }
            try await one.multi(multi)
            #expect(try await MemberGroup(one, at: "/group").members().map(\.id) == names)
        }
    }

    @Test func `a watcher sees a member join, change its data and leave`() async throws {
        try await withSessions { _, one, other in
            let changes = MemberGroup(other, at: "/group").changes
            try await MemberGroup(one, at: "/group").withMembership("a", "idle") { me in
                try await changes.waitFor("it joins") { $0.map(\.text) == ["idle"] }
                async let isBusy: Void = changes.waitFor("it is busy") {
                    $0.map(\.text) == ["busy"]
                }
                try await me.setData("busy")
                try await isBusy
            }
            try await changes.waitFor("it has left") { $0.isEmpty }
        }
    }

    @Test func `joining with a taken id fails, or waits until it is free`() async throws {
        try await withSessions { server, one, other in
            let (ready, isReady) = AsyncStream<Void>.makeStream()
            try await withTask {
                defer { isReady.finish() }
                try await MemberGroup(one, at: "/g").withMembership("a") { _ in
                    isReady.finish()
                    try await untilCancelled()
                }
            } _: { first in
                for await _ in ready {}
                let group = MemberGroup(other, at: "/g")
                await #expect(throws: RecipeError.nameTaken("/g/a")) {
                    try await group.withMembership("a") { _ in }
                }
                #expect(try await group.members().map(\.session) == [one.sessionID])
                async let second = group.withMembership("a", whenTaken: .wait) { _ in
                    try await group.members().map(\.session)
                }
                try await server.expireSession(one.sessionID)
                #expect(try await second == [other.sessionID])
                let error = await #expect(throws: ClientError.self) { try await first.value }
                #expect(error?.code == .sessionExpired)
            }
        }
    }

    @Test func `a member without an id keeps its number when it is recreated`() async throws {
        try await withSessions { _, one, other in
            let group = MemberGroup(one, at: "/g")
            try await group.withMembership(nil, "x") { me in
                #expect(try await group.members().map(\.id) == ["member-0000000000"])
                try await other.delete(me.path)
                try await group.changes.waitFor("it is made again") { $0.first?.node == me.path }
                #expect(try await group.members().map(\.id) == ["member-0000000000"])
            }
        }
    }

    @Test func `a member whose node is deleted comes back with its newest data`() async throws {
        try await withSessions { _, one, other in
            let group = MemberGroup(one, at: "/g")
            try await group.withMembership("a", "old") { me in
                for round in 1...20 {
                    try await other.delete(me.path)
                    try await me.setData("\(round)")
                    try await group.changes.waitFor("it has the newest data") {
                        $0.first?.text == "\(round)"
                    }
                }
            }
            #expect(try await other.childNames("/g").isEmpty)
        }
    }

    @Test func `a member survives a reconnect, and leaves when cancelled`()
        async throws
    {
        try await withSessions { server, one, other in
            let group = MemberGroup(other, at: "/g")
            try await withTask {
                try await MemberGroup(one, at: "/g").withMembership("a") { _ in
                    try await untilCancelled()
                }
            } _: { task in
                try await group.changes.waitFor("it joins") { $0.count == 1 }
                let joined = try await group.members()
                try await server.reconnect(one)
                #expect(try await group.members() == joined)
                task.cancel()
                _ = await task.result
                #expect(try await group.members().isEmpty)
                #expect(one.state.isConnected)
            }
        }
    }

    @Test func `kazoo's party node names are written and parsed`() async throws {
        try await withSession { _, zk in
            let party = MemberGroup(zk, at: "/party", names: .party)
            try await party.withMembership("me") { _ in
                let names = try await zk.getChildren("/party")
                #expect(names.allSatisfy { $0.hasSuffix("__party__") && $0.utf8.count == 41 })
                try await zk.create("/party/stranger")
                #expect(try await party.members().map(\.id) == ["me"])
            }
            let shallow = MemberGroup(zk, at: "/shallow", names: .shallowParty)
            try await shallow.withMembership("me-too") { me in
                #expect(me.path.lastComponent.hasSuffix("-me-too"))
                let members = try await shallow.members()
                #expect(members.map(\.id) == ["me-too"])
            }
        }
    }
}
