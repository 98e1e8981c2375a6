import AviaryConfiguration
import AviaryCore
import TestSupport
import Testing
import Zab

/// Unit tests build the components' settings directly, so those must hold the defaults that users get.
@Suite(.unit)
struct ShippedDefaultsTests {
    @Test func `a minimal configuration leaves the quorum's defaults unchanged`() throws {
        let shipped = try parse().configuration.quorumSettings()
        #expect(shipped == QuorumSettings(server: shipped.server, ensemble: shipped.ensemble))
    }

    @Test func `a minimal configuration changes only the core's connection limit`() throws {
        var expected = ServerSettings()
        expected.maxCnxns = 936
        #expect(try parse().configuration.coreSettings(freeDescriptors: 1000) == expected)
    }
}
