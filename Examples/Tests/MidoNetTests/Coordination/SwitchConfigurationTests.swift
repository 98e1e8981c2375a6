import Datapath
import Testing

@testable import MidoNet
@testable import MidoNetStorage

struct SwitchConfigurationTests {
    /// The output of `vtep-ctl`, with short UUIDs. The port `p1` is bound, and `--` is not.
    private static let tables = """
        {"data":[[["map",[["midonet-token","000000010000002a"]]]]],"headings":["other_config"]}
        {"data":[[["set",[["uuid","P1"],["uuid","P2"]]],"10.9.0.10"]],"headings":["ports","tunnel_ips"]}
        {"data":[[["uuid","P1"],"p1",["map",[[0,["uuid","S"]]]]],[["uuid","P2"],"--",["map",[]]]],"headings":["_uuid","name","vlan_bindings"]}
        {"data":[[["uuid","S"],"midonet-5",5],[["uuid","T"],"foreign",["set",[]]]],"headings":["_uuid","name","tunnel_key"]}
        {"data":[[["uuid","L"],"10.9.0.1"]],"headings":["_uuid","dst_ip"]}
        {"data":[[["uuid","LS"],["uuid","L"]]],"headings":["_uuid","locators"]}
        {"data":[["02:00:00:00:00:AA",["uuid","S"]],["02:00:00:00:00:bb",["uuid","T"]]],"headings":["MAC","logical_switch"]}
        {"data":[[["uuid","U"],"02:00:00:00:00:01",["uuid","S"],["uuid","L"]],[["uuid","V"],"02:00:00:00:00:02",["uuid","T"],["uuid","L"]]],"headings":["_uuid","MAC","logical_switch","locator"]}
        {"data":[[["uuid","M"],"unknown-dst",["uuid","S"],["uuid","LS"]]],"headings":["_uuid","MAC","logical_switch","locator_set"]}
        """

    private func changes(
        port: String = "p1", proxy: String? = "10.9.0.1",
        hosts: [String: String] = ["02:00:00:00:00:01": "10.9.0.1"]
    ) throws -> [String] {
        let configuration = SwitchConfiguration(
            binding: VTEP.Binding(physicalPort: port, vni: 5), proxyAddress: proxy,
            hostAddresses: hosts)
        return try configuration.changes(from: SwitchSnapshot(Self.tables)).map {
            $0.joined(separator: " ")
        }
    }

    private func snapshot(replacing table: SwitchSnapshot.Table, headings: String, rows: [String])
        throws -> SwitchSnapshot
    {
        let line = #"{"data":[\#(rows.joined(separator: ","))],"headings":[\#(headings)]}"#
        let lines = zip(SwitchSnapshot.Table.allCases, Self.tables.split(separator: "\n"))
            .map { $0 == table ? line : String($1) }
        return try SwitchSnapshot(lines.joined(separator: "\n"))
    }

    @Test func `a switch that is up to date needs no command`() throws {
        #expect(try changes() == [])
        let snapshot = try SwitchSnapshot(Self.tables)
        #expect(snapshot.token == SwitchDatabase.text(ofToken: 0x1_0000_002a))
        #expect(snapshot.learnedMACs(on: "midonet-5") == ["02:00:00:00:00:aa"])
    }

    @Test func `wrong entries are replaced, and those of other logical switches stay`() throws {
        #expect(
            try changes(proxy: nil, hosts: ["02:00:00:00:00:01": "10.9.0.2"]) == [
                "--if-exists destroy Mcast_Macs_Remote M",
                "--if-exists destroy Ucast_Macs_Remote U",
                "add-ucast-remote midonet-5 02:00:00:00:00:01 10.9.0.2",
            ])
    }

    @Test func `another port replaces the bound one, and its name is in no command`() throws {
        #expect(
            try changes(port: "--") == [
                "remove Physical_Port P1 vlan_bindings 0",
                "--id=@network get Logical_Switch midonet-5",
                "set Physical_Port P2 vlan_bindings:0=@network",
            ])
        #expect(throws: DatapathError.self) { try changes(port: "p3") }
    }

    @Test(arguments: [0, 1])
    func `a transaction has as many changes as the limit allows`(excess: Int) throws {
        let limit = SwitchConfiguration.maximumEntryChanges
        var hosts = ["02:00:00:00:00:01": "10.9.0.1"]
        for number in 0..<limit + excess { hosts["\(number)"] = "10.9.0.2" }
        #expect(try changes(hosts: hosts).count == limit)
    }

    @Test(arguments: [(0, "its ports: none"), (10, "\"p8\", \"p9\""), (11, "\"p8\" and 1 more")])
    func `an unknown port is reported with up to ten others`(count: Int, ending: String) throws {
        let snapshot = try snapshot(
            replacing: .physicalPorts, headings: #""name""#,
            rows: (0..<count).map { #"["p\#($0)"]"# })
        let error = #expect(throws: DatapathError.self) { try snapshot.physicalPort(named: "x") }
        #expect(error?.description.hasSuffix(ending) == true)
    }

    @Test(arguments: [10_000, 10_001])
    func `only the lowest 10,000 MAC addresses are published`(count: Int) throws {
        let macs = (0..<count).map {
            MACAddress(in: [2, 0, 0, 0, UInt8($0 >> 8), UInt8($0 & 0xff)], at: 0).description
        }
        let snapshot = try snapshot(
            replacing: .localMACs, headings: #""MAC","logical_switch""#,
            rows: macs.reversed().map { #"["\#($0)",["uuid","S"]]"# })
        let learned = snapshot.learnedMACs(on: "midonet-5")
        #expect(learned.symmetricDifference(macs.prefix(10_000)).isEmpty)
    }
}
