import Datapath
import FoundationEssentials
import MidoNetStorage

/// The tables of a switch at one moment, as far as its controller needs them.
struct SwitchSnapshot {
    enum Table: String, CaseIterable {
        case global = "Global"
        case physicalSwitches = "Physical_Switch"
        case physicalPorts = "Physical_Port"
        case logicalSwitches = "Logical_Switch"
        case locators = "Physical_Locator"
        case locatorSets = "Physical_Locator_Set"
        case localMACs = "Ucast_Macs_Local"
        case remoteMACs = "Ucast_Macs_Remote"
        case remoteMulticastMACs = "Mcast_Macs_Remote"
    }

    /// A row that sends the frames for a MAC address to other hosts.
    struct RemoteEntry {
        let uuid: String
        let mac: String
        let hostAddresses: [String]
    }

    static let queries: [SwitchDatabase.Command] = Table.allCases.map { ["list", $0.rawValue] }

    /// Keeps the VTEP's node small. Agents send the frames for any further address to all VTEPs of the network.
    private static let maximumLearnedMACs = 10_000
    private static let maximumListedPorts = 10

    private var tables: [Table: [OVSDBTable.Row]] = [:]

    /// - Parameter output: that of ``queries``, with a line for each table.
    init(_ output: String) throws {
        let lines = output.split(separator: "\n")
        guard lines.count == Table.allCases.count else {
            throw DatapathError(description: "vtep-ctl has printed \(lines.count) tables")
        }
        for (table, line) in zip(Table.allCases, lines) {
            do {
                tables[table] = try JSONDecoder().decode(OVSDBTable.self, from: Data(line.utf8))
                    .rows
            } catch {
                throw DatapathError(
                    description: "cannot read the table \(table.rawValue): \(error)")
            }
        }
    }

    subscript(table: Table) -> [OVSDBTable.Row] { tables[table] ?? [] }

    /// That of the last controller that has written; nil if none has.
    var token: String? { self[.global].first?["other_config"].map[SwitchDatabase.tokenKey] }

    func physicalPort(named name: String) throws -> OVSDBTable.Row {
        let ports = self[.physicalPorts].filter { $0["name"].text == name }
        guard let port = ports.first, ports.count == 1 else {
            let amount = ports.isEmpty ? "no port" : "several ports"
            throw DatapathError(
                description:
                    "the switch has \(amount) named \(name.debugDescription); its ports: \(portList)"
            )
        }
        return port
    }

    /// The address at which the switch with this port sends and receives VXLAN.
    func tunnelAddress(ofPortNamed name: String) throws -> String {
        let port = try physicalPort(named: name)
        let owner = self[.physicalSwitches].first { $0["ports"].values.contains(port.uuid) }
        guard let address = owner?["tunnel_ips"].text, UInt32(ipv4: address) != nil else {
            throw DatapathError(description: "the switch has no IPv4 address in tunnel_ips")
        }
        return address
    }

    func logicalSwitch(named name: String) -> OVSDBTable.Row? {
        self[.logicalSwitches].first { $0["name"].text == name }
    }

    /// The addresses that the switch has learned on its own ports, in their canonical form. Of too many,
    /// the lowest are kept, so that the order of the rows causes no write.
    func learnedMACs(on logicalSwitch: String) -> Set<String> {
        let macs = rows(of: .localMACs, on: logicalSwitch).compactMap {
            MACAddress($0["MAC"].text)?.description
        }
        return Set(macs.sorted().prefix(Self.maximumLearnedMACs))
    }

    /// - Parameter table: either table of remote addresses.
    func entries(of table: Table, on logicalSwitch: String) -> [RemoteEntry] {
        // A unicast entry refers to a locator, and a multicast entry to a set of them.
        var addresses: [String: [String]] = [:]
        for locator in self[.locators] { addresses[locator.uuid] = locator["dst_ip"].values }
        for set in self[.locatorSets] {
            addresses[set.uuid] = set["locators"].values.flatMap { addresses[$0] ?? [] }
        }

        let column = table == .remoteMACs ? "locator" : "locator_set"
        return rows(of: table, on: logicalSwitch).map { row in
            RemoteEntry(
                uuid: row.uuid, mac: row["MAC"].text,
                hostAddresses: addresses[row[column].text] ?? [])
        }
    }

    private var portList: String {
        let names = self[.physicalPorts].map { $0["name"].text.debugDescription }.sorted()
        let listed = names.prefix(Self.maximumListedPorts).joined(separator: ", ")
        let omitted = names.count - Self.maximumListedPorts
        return names.isEmpty ? "none" : listed + (omitted > 0 ? " and \(omitted) more" : "")
    }

    private func rows(of table: Table, on name: String) -> [OVSDBTable.Row] {
        guard let uuid = logicalSwitch(named: name)?.uuid else { return [] }
        return self[table].filter { $0["logical_switch"].text == uuid }
    }
}
