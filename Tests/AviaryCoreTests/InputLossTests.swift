import AviaryCore
import TestSupport
import Testing

@Suite(.unit)
struct InputLossTests {
    @Test(arguments: [0, UInt32.max - 1])
    func `only data that arrives in vain is a loss, until some is accepted`(start: UInt32) {
        // A window's probe carries no data, and so moves neither counter.
        let steps: [(segments: UInt32, bytes: UInt32, isPending: Bool)] = [
            (5, 7000, false), (0, 0, false), (3, 4000, false), (1, 0, true), (0, 0, true),
            (1, 0, true), (2, 1, false), (0, 0, false),
        ]
        var (loss, counters) = (InputLoss(), (start, start))
        for step in steps {
            counters = (counters.0 &+ step.segments, counters.1 &+ step.bytes)
            loss.note(counters)
            #expect(loss.isPending == step.isPending)
        }
    }
}
