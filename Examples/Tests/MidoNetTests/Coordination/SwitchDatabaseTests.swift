import Datapath
import Subprocess
import Testing

@testable import MidoNet

struct SwitchDatabaseTests {
    private let database = SwitchDatabase(managementAddress: "127.0.0.1")

    @Test(arguments: [nil, "0000000000000029", "000000000000002a"])
    func `a stored token that is not higher is accepted`(stored: String?) throws {
        try database.check(token: 0x2a, against: stored)
    }

    @Test(arguments: ["000000000000002b", "999999999999999"])
    func `a higher token is reported without a write, with the remedy`(stored: String) {
        let error = #expect(throws: DatapathError.self) {
            try database.check(token: 0x2a, against: stored)
        }
        let remedy = "only then run 'vtep-ctl --db=tcp:127.0.0.1:6640 remove Global"
        #expect(error?.description.contains(remedy) == true)
    }

    @Test(arguments: [(" ()", ""), (" (Connection refused)", " (Connection refused)")])
    func `a failed connection gets a next step, and keeps any reason`(reason: String, kept: String)
    {
        let message = "vtep-ctl: tcp:127.0.0.1:6640: database connection failed"
        let failure = database.failure(.exited(1), output: message + reason + "\n")
        #expect(failure?.hasPrefix("\(message)\(kept); check that the switch is up") == true)
        #expect(database.failure(.exited(1), output: "no row\n") == "no row")
    }

    @Test func `a missing program is reported with its package`() async {
        let database = SwitchDatabase(
            managementAddress: "127.0.0.1", program: .name("missing-vtep-ctl"))
        let error = await #expect(throws: DatapathError.self) { _ = try await database.read() }
        #expect(error?.description.hasSuffix("the package openvswitch-vtep") == true)
    }
}
