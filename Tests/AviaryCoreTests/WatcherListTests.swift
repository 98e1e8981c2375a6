import TestSupport
import Testing

@testable import AviaryCore

@Suite(.unit)
struct WatcherListTests {
    @Test func `a list stays sorted and complete as it grows into pages and empties again`() {
        var (list, model, random) = (WatcherList(), Set<UInt32>(), SeededRandom(seed: 1))
        for step in 0..<4000 {
            let slot = UInt32(random.below(2000))
            #expect(list[slot]?.slot == (model.contains(slot) ? slot : nil))
            list[slot] = step % 3 == 0 ? nil : Watcher(slot: slot, modes: .data, tenants: .none)
            if step % 3 == 0 { model.remove(slot) } else { model.insert(slot) }
            if step % 200 == 0 { #expect(list.all.map(\.slot) == model.sorted()) }
        }
        for slot in model { list[slot] = nil }
        #expect(list.isEmpty)
    }
}
