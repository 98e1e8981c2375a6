import AviaryClient
import AviaryRecipes
import AviaryTesting
import TestSupport
import Testing

@Suite(.sessions, .timeLimit(.minutes(5)))
struct ServiceRegistryTests {
    @Test func `an instance's JSON matches Curator's byte for byte`() throws {
        var instance = ServiceInstance(
            "svc", id: "id1", address: "10.0.0.9", port: 8080, payload: "text")
        instance.registrationTime = 1_700_000_000_000
        let text =
            #"{"name":"svc","id":"id1","address":"10.0.0.9","port":8080,"sslPort":null,"#
            + #""payload":"text","registrationTimeUTC":1700000000000,"serviceType":"DYNAMIC","#
            + #""uriSpec":null}"#
        #expect(String(decoding: instance.json.text, as: UTF8.self) == text)
        #expect(try ServiceInstance(try JSON(parsing: Array(text.utf8))) == instance)
    }

    @Test func `parsing keeps Java's type tags, and ignores unknown fields`() throws {
        let text =
            #"{"new":[1],"name":"s","id":"1","payload":{"@class":"com.example.Load","value":1.50},"#
            + #""serviceType":"PERMANENT","enabled":false,"uriSpec":{"parts":["#
            + #"{"value":"scheme","variable":true},{"value":"://x","variable":false}]}}"#
        let instance = try ServiceInstance(try JSON(parsing: Array(text.utf8)))
        #expect(instance.kind == .permanent && !instance.isEnabled && instance.uri == "http://x")
        let written = String(decoding: instance.json.text, as: UTF8.self)
        #expect(written.contains(#""payload":{"@class":"com.example.Load","value":1.50}"#))
        #expect(written.hasSuffix(#"{"value":"://x","variable":false}]},"enabled":false}"#))
        for bad in [
            #"{"name":"s"}"#, #"{"id":"1"}"#, "[]", #"{"name":"s","id":"1","serviceType":"X"}"#,
        ] {
            let json = try JSON(parsing: Array(bad.utf8))
            #expect(throws: ServiceInstance.Unreadable.self) { try ServiceInstance(json) }
        }
    }

    @Test func `an instance's URI is built from its template`() {
        var instance = ServiceInstance("web", address: "h", port: 1, sslPort: 2)
        instance.uriSpec = .init("{scheme}://{address}:{ssl-port}/{name}?{unknown}")
        #expect(instance.uri == "https://h:2/web?{unknown}")
    }

    @Test func `a provider returns enabled instances in round-robin order`() async throws {
        try await withSessions { server, one, other in
            let registry = ServiceRegistry(one, at: "/discovery")
            let reader = ServiceRegistry(other, at: "/discovery")
            try await reader.withProvider(of: "web") { provider in
                #expect(provider.next() == nil)
                let first = ServiceInstance("web", address: "a", port: 1)
                try await registry.withInstance(first) { listed in
                    #expect(try await reader.services() == ["web"])
                    let second = ServiceInstance("web", address: "b", port: 2)
                    try await registry.withInstance(second) { _ in
                        try await provider.updates.waitFor("both are there") {
                            $0.instances.count == 2
                        }
                        let given = (0..<4).map { _ in provider.next()?.address }
                        #expect(given[0] != given[1] && given[0] == given[2])
                        #expect(provider.next { $0.port == 2 }?.address == "b")
                        var quiet = first
                        quiet.isEnabled = false
                        try await listed.update(quiet)
                        try await provider.updates.waitFor("one is off") { $0.enabled.count == 1 }
                        #expect(provider.next()?.address == "b" && provider.next()?.address == "b")
                    }
                    try await server.withSessionCutOff(other.sessionID) {
                        try await provider.updates.waitFor("it is stale") { _ in provider.isStale }
                        #expect(provider.instances.instances.count >= 1)
                    }
                }
                try await provider.updates.waitFor("all have left") { $0.instances.isEmpty }
            }
        }
    }

    @Test func `a static instance is listed, and a malformed one reported`() async throws {
        try await withSession { _, zk in
            let registry = ServiceRegistry(zk, at: "/discovery")
            var instance = ServiceInstance("db", id: "1", address: "a")
            await #expect(throws: ClientError.self) { try await registry.register(instance) }
            instance.kind = .static
            let fixed = instance
            await #expect(throws: ClientError.self) {
                try await registry.withInstance(fixed) { _ in }
            }
            try await registry.register(instance)
            instance.address = "b"
            try await registry.register(instance)
            try await zk.create("/discovery/db/bad", "{")
            let found = try await registry.instances(of: "db")
            #expect(found.instances.map(\.address) == ["b"])
            #expect(found.instances[0].registrationTime > 1_700_000_000_000)
            #expect(Array(found.unreadable.keys) == ["/discovery/db/bad"])
            try await registry.unregister("db", id: "1")
            #expect(try await registry.instances(of: "db").instances.isEmpty)
        }
    }
}
