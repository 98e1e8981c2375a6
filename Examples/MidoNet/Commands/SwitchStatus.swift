import MidoNetStorage

/// The lines of `status` about a real switch.
struct SwitchStatus {
    let tunnel: VTEPTunnel
    /// The fencing token of the VTEP's claim; nil if no cluster node holds it.
    let claimToken: Int64?

    var lines: [String] {
        let state =
            unknownReason == nil ? "MAC addresses learned: \(tunnel.macs.count)" : "state unknown"
        let row = Display.row(
            "switch", tunnel.id, tunnel.address ?? "unknown", "VNI \(tunnel.vni), \(state)")
        let warnings = [unknownReason ?? tunnel.failure]
        return [row] + warnings.compactMap { $0.map { "  warning: \($0)" } }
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
