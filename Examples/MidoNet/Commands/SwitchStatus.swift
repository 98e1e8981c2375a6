import MidoNetStorage

/// The lines of `status` about a real switch.
struct SwitchStatus {
    let tunnel: VTEPTunnel
    /// The fencing token of the VTEP's claim; nil if no cluster node holds it.
    let claimToken: Int64?
    /// The other VTEPs with the same tunnel address.
    let rivals: [VTEP.ID]

    var lines: [String] {
        let state =
            unknownReason == nil ? "MAC addresses learned: \(tunnel.macs.count)" : "state unknown"
        let row = Display.row(
            "switch", tunnel.id, tunnel.address ?? "unknown", "VNI \(tunnel.vni), \(state)")
        let warnings = [unknownReason ?? tunnel.failure] + rivals.map(Self.conflict)
        return [row] + warnings.compactMap { $0.map { "  warning: \($0)" } }
    }

    private static func conflict(with rival: VTEP.ID) -> String? {
        "VTEP \(rival) has the same tunnel address, so the agents use neither; "
            + "correct the wrong switch's tunnel_ips, or delete its VTEP"
    }

    /// A report outlives its controller, but only that of the present controller is current.
    private var unknownReason: String? {
        guard let claimToken else {
            return "no controller watches the switch; start a cluster node (MidoNet cluster-node)"
        }
        if claimToken == tunnel.controllerToken { return nil }
        return "the controller has not finished its first attempt; run status again in 10 s"
    }
}
