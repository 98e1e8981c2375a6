import AviaryWire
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

    private static let kinds: [WatchModes] = [.data, .child, .persistent, .persistentRecursive]

    @Test(arguments: kinds)
    func `a search for other modes visits only the page of their watcher`(common: WatchModes) {
        var list = WatcherList()
        for slot in 0..<UInt32(2000) {
            list[slot] = Watcher(slot: slot, modes: common, tenants: .none)
        }
        func visitedCount(_ modes: WatchModes) -> Int {
            var count = 0
            list.forEachPage(with: modes) { count += $0.watchers.count }
            return count
        }

        for rare in Self.kinds where rare != common {
            #expect(visitedCount(rare) == 0)
            list[700] = Watcher(slot: 700, modes: [common, rare], tenants: .none)
            #expect(visitedCount(rare) == WatcherList.slotsPerPage)

            var changed: [UInt32] = []
            list.remove(rare) { changed.append($0.slot) }
            #expect(changed == [700] && visitedCount(rare) == 0)

            list[900]?.modes = rare
            list[900]?.modes = common
            #expect(visitedCount(rare) == 0 && visitedCount(common) == 2000)
        }
    }

    @Test(arguments: [(1, 5), (2, 1500)] as [(UInt64, Int)])
    func `events and counts match a model`(seed: UInt64, connections: Int) {
        let events: [(type: WatchEventType, fires: WatchModes, spends: WatchModes)] = [
            (.nodeDataChanged, [.data, .persistent, .persistentRecursive], .data),
            (.nodeChildrenChanged, [.child, .persistent], .child),
            (.nodeDeleted, .all, [.data, .child]),
        ]
        let path = Array("/a".utf8)
        var (table, random) = (WatchTable(hashSeed: seed), SeededRandom(seed: seed))
        var model = [WatchModes](repeating: [], count: connections)

        for _ in 0..<40 {
            for _ in 0..<random.below(connections) {
                let slot = random.below(connections)
                // Few watches are persistent, so that a list also shrinks to less than a page.
                let modes = Self.kinds[random.below(random.below(50) == 0 ? 4 : 2)]
                if random.below(4) == 0 {
                    table.remove(modes, at: path.raw, slot: UInt32(slot))
                    model[slot].subtract(modes)
                } else {
                    _ = table.add(modes, at: path.raw, slot: UInt32(slot))
                    model[slot].formUnion(modes)
                }
            }

            let event = events[random.below(events.count)]
            var slots: [UInt32] = []
            table.fire(event.type, at: path.raw, into: &slots)
            let expected = model.indices.filter { !model[$0].isDisjoint(with: event.fires) }
            #expect(slots.map { Int($0) } == expected)

            model = model.map { $0.subtracting(event.spends) }
            let count = model.count { $0.coversData }
            #expect(
                table.summary
                    == WatchSummary(connections: count, paths: min(count, 1), watches: count))
        }

        for slot in 0..<UInt32(connections) { table.remove(.all, at: path.raw, slot: slot) }
        #expect(table.isEmpty && table.count == 0 && table.memory.byteCount == 0)
    }
}
