import AviaryClient
import Shared
import Testing

@Test func `without --server a program starts its own server`() async throws {
    let names = try await ClientOptions.parse([]).withServers { servers in
        try await servers.withSession { try await $0.getChildren("/") }
    }
    #expect(names == ["zookeeper"])
    let named = try ClientOptions.parse(["--server", "there:1"])
    #expect(try await named.withServers { $0.connectString } == "there:1")
}

@Test func `a login makes new nodes private`() async throws {
    try await ClientOptions.parse(["--auth", "digest:app:secret", "--allow", "digest:bob:pw"])
        .withServers { servers in
            _ = try await servers.withSession { try await $0.create("/private") }
            let error = await #expect(throws: ClientError.self) {
                try await Servers(servers.connectString).withSession {
                    try await $0.getData("/private")
                }
            }
            #expect(error?.refusal == .noAuth)
            let bob = try ClientOptions.parse(["--auth", "digest:bob:pw"]).servers(
                at: servers.connectString)
            _ = try await bob.withSession { try await $0.getData("/private") }
        }
}

@Test func `an address has an optional port`() {
    let texts = [
        "10.0.0.1", "10.0.0.1:7", "::1", "[::1]:7", "", "host", "10.0.0.1:65536", "10.0.0.1:",
    ]
    #expect(
        texts.compactMap { NetworkAddress(argument: $0)?.description }
            == ["10.0.0.1:0", "10.0.0.1:7", "[::1]:0", "[::1]:7"])
}

@Test(.timeLimit(.minutes(1)))
func `a tunnel survives unusable peers and foreign datagrams`() async throws {
    let tunnel = try Tunnel<Int>()
    for peer in ["[::1]:7", "127.0.0.1:0", "nonsense"] { #expect(!tunnel.send(1, to: peer)) }
    #expect(try Tunnel<String>().send("foreign", to: "\(tunnel.address)"))
    #expect(tunnel.send(2, to: "\(tunnel.address)"))
    #expect(await tunnel.messages.first { _ in true } == 2)
    withExtendedLifetime(tunnel) {}
}

@Test(.timeLimit(.minutes(1))) func `a failed child task ends a parent that is waiting`() async {
    struct Failure: Error {}
    await #expect(throws: Failure.self) {
        try await withSupervisedTasks { group in
            group.addTask { throw Failure() }
            try await Task.sleep(for: .seconds(3600))
        }
    }
}
