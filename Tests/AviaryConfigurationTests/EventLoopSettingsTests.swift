import AviaryConfiguration
import TestSupport
import Testing

@Suite(.unit)
struct EventLoopSettingsTests {
    @Test func `by default there are one to four client loops`() throws {
        let configuration = try parse().configuration
        let counts = [1, 2, 3, 4, 5, 16, 384].map(configuration.clientLoopCount)
        #expect(counts == [1, 1, 2, 3, 4, 4, 4])
    }

    @Test func `clientEventLoops overrides the processors, within its range`() throws {
        #expect(try parse("clientEventLoops=64").configuration.clientLoopCount(processors: 2) == 64)
        #expect(try parse("clientEventLoops=1").configuration.clientLoopCount(processors: 16) == 1)
        for value in ["65", "-1", "auto"] {
            #expect(throws: ConfigurationError.self) { try parse("clientEventLoops=\(value)") }
        }
    }
}
