import Testing

@testable import MidoNet
@testable import MidoNetStorage

struct SwitchStatusTests {
    /// As the controller with the token 7 has reported it.
    private func tunnel(_ id: String = "a", at address: String? = "10.9.0.10") throws -> VTEPTunnel
    {
        let vtep = VTEP(
            id: id, managementAddress: "192.0.2.1", zone: "z", network: "network-\(id)",
            binding: VTEP.Binding(physicalPort: "p", vni: 5))
        var tunnel = try #require(try VTEPTunnel(of: vtep))
        tunnel.address = address
        tunnel.controllerToken = 7
        return tunnel
    }

    private func status(of tunnel: VTEPTunnel, claimToken: Int64? = 7, rivals: [VTEP.ID] = [])
        -> String
    {
        SwitchStatus(tunnel: tunnel, claimToken: claimToken, rivals: rivals).lines.joined(
            separator: "\n")
    }

    @Test func `the present controller's report is shown`() throws {
        var tunnel = try tunnel()
        #expect(status(of: tunnel).hasSuffix("VNI 5, MAC addresses learned: 0"))
        tunnel.failure = "broken"
        #expect(status(of: tunnel).hasSuffix("\n  warning: broken"))
    }

    @Test(arguments: [nil, 7] as [Int64?])
    func `without a report of the present controller, the state is unknown`(reporter: Int64?) throws
    {
        var tunnel = try tunnel()
        tunnel.controllerToken = reporter
        let unknown = "VNI 5, state unknown\n  warning: "
        #expect(status(of: tunnel, claimToken: nil).contains(unknown + "no controller"))
        #expect(status(of: tunnel, claimToken: 8).contains(unknown + "the controller has not"))
    }

    @Test func `only VTEPs with the same tunnel address are rivals, and get a warning`() throws {
        let tunnels = try [
            tunnel("a"), tunnel("b"), tunnel("c", at: "10.9.0.11"), tunnel("d", at: nil),
            tunnel("e", at: nil),
        ]
        #expect(tunnels.map { $0.rivals(among: tunnels) } == [["b"], ["a"], [], [], []])
        #expect(status(of: tunnels[0], rivals: ["b"]).contains("warning: VTEP b has the same"))
    }
}
