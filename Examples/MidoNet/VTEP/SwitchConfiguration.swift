import MidoNetStorage

/// The state that a switch should have, and the commands that lead there from any other.
///
/// The commands name rows by their UUIDs. So no name from a user or from the switch is among their
/// arguments, where `--` would begin another command.
struct SwitchConfiguration {
    typealias Command = SwitchDatabase.Command

    /// `vtep-ctl` goes through all entries for each new one. Further changes follow in the next round.
    static let maximumEntryChanges = 500
    /// The binding for frames without a VLAN tag.
    private static let untagged = "0"
    /// Stands for broadcasts, and for all addresses without an entry.
    private static let unknownDestination = "unknown-dst"

    let binding: VTEP.Binding
    /// The IPv4 address of the flooding proxy; nil while the zone has none.
    var proxyAddress: String?
    /// For the MAC addresses of each bound port, the IPv4 address of its host.
    var hostAddresses: [String: String] = [:]

    /// Another VNI gets another logical switch, since a switch may not update its existing tunnels.
    var logicalSwitch: String { "midonet-\(binding.vni)" }

    /// Empty if the switch is up to date.
    func changes(from snapshot: SwitchSnapshot) throws -> [Command] {
        let flooding = proxyAddress.map { [Self.unknownDestination: $0] } ?? [:]
        let entryChanges =
            changes(from: snapshot, in: .remoteMulticastMACs, to: flooding, by: "add-mcast-remote")
            + changes(from: snapshot, in: .remoteMACs, to: hostAddresses, by: "add-ucast-remote")
        return try bindingChanges(from: snapshot) + entryChanges.prefix(Self.maximumEntryChanges)
    }

    private func bindingChanges(from snapshot: SwitchSnapshot) throws -> [Command] {
        let port = try snapshot.physicalPort(named: binding.physicalPort)
        let existing = snapshot.logicalSwitch(named: logicalSwitch)
        var commands: [Command] = []

        if existing?["tunnel_key"].text != "\(binding.vni)" {
            commands.append(["--may-exist", "add-ls", logicalSwitch])
            commands.append(["set", "Logical_Switch", logicalSwitch, "tunnel_key=\(binding.vni)"])
        }

        // A port from an earlier binding must not keep its access to the network.
        var isBound = false
        for other in snapshot[.physicalPorts] {
            for (vlan, uuid) in other["vlan_bindings"].map.sorted(by: <)
            where uuid == existing?.uuid {
                if other.uuid == port.uuid, vlan == Self.untagged {
                    isBound = true
                } else {
                    commands.append(["remove", "Physical_Port", other.uuid, "vlan_bindings", vlan])
                }
            }
        }
        if !isBound {
            commands.append(["--id=@network", "get", "Logical_Switch", logicalSwitch])
            commands.append([
                "set", "Physical_Port", port.uuid, "vlan_bindings:\(Self.untagged)=@network",
            ])
        }
        return commands
    }

    private func changes(
        from snapshot: SwitchSnapshot, in table: SwitchSnapshot.Table, to wanted: [String: String],
        by addCommand: String
    ) -> [Command] {
        var missing = wanted
        var commands: [Command] = []
        for entry in snapshot.entries(of: table, on: logicalSwitch) {
            if let address = missing[entry.mac], entry.hostAddresses == [address] {
                missing[entry.mac] = nil
            } else {
                commands.append(["--if-exists", "destroy", table.rawValue, entry.uuid])
            }
        }
        return commands
            + missing.sorted(by: <).map { [addCommand, logicalSwitch, $0.key, $0.value] }
    }
}
