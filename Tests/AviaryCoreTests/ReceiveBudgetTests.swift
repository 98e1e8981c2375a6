import TestSupport
import Testing

@testable import AviaryCore

/// Receive buffers grow with their clients' needs, and shrink only for memory that is needed elsewhere.
@Suite(.unit)
struct ReceiveBudgetTests {
    /// A server's budget, with a kernel that does as it is told up to the usual maximum.
    private final class Site {
        static let (local, near, distant) = (50, 5000, 80_000)

        var budget = ReceiveBudget()
        var buffers: [ReceiveBuffer] = []
        private let limit: Int
        private var time: Int64 = 0

        init(limitMiB: Int, roomMiB: Int) {
            limit = limitMiB << 20
            setRoom(mebibytes: roomMiB)
        }

        var sizes: [Int] { buffers.map(\.byteCount) }
        var grownBytes: Int { sizes.reduce(0) { $0 + $1 - BufferFloor.socketBytes } }

        func setRoom(mebibytes: Int) {
            budget.room = .init(
                thresholds: MemoryThresholds(limit: limit), byteCount: mebibytes << 20)
        }

        /// Connects clients that each write one value.
        func add(_ count: Int = 1, trip: Int, writing byteCount: Int) {
            for _ in 0..<count {
                buffers.append(
                    ReceiveBuffer(byteCount: BufferFloor.socketBytes, roundTripMicroseconds: trip))
                write(byteCount, on: buffers.count - 1)
            }
        }

        /// Sends half of the buffer in each round trip.
        func write(_ byteCount: Int, on index: Int) {
            var left = byteCount
            while left > 0 {
                let count = min(left, buffers[index].byteCount / 2)
                left -= count
                time += 100_000
                if buffers[index].noteRead(count, at: time) { budget.grow(&buffers[index], kernel) }
                budget.reclaim(&buffers[index], kernel)
            }
        }

        /// The first review after a write finds its socket busy, and the second idle.
        func rest(hasInput: Bool = false) {
            for index in [buffers.indices, buffers.indices].joined() {
                budget.review(&buffers[index], hasInput: hasInput, kernel)
            }
        }

        private func kernel(_ byteCount: Int) -> Int { min(byteCount, 6 << 20) }
    }

    @Test(arguments: [Site.local, Site.near, Site.distant])
    func `small requests grow no buffer`(trip: Int) {
        let site = Site(limitMiB: 1024, roomMiB: 850)
        site.add(1000, trip: trip, writing: 3000)
        #expect(site.grownBytes == 0)
    }

    @Test(arguments: [Site.local, Site.near, Site.distant])
    func `a thousand ordinary writers keep their buffers in a server with room`(trip: Int) {
        let site = Site(limitMiB: 1024, roomMiB: 850)
        site.add(1000, trip: trip, writing: 70_000)
        let sizes = site.sizes
        site.rest()
        #expect(site.sizes == sizes && sizes.allSatisfy { $0 >= ReceiveBuffer.usualBytes })
        #expect(site.budget.limitedCount == 0)
    }

    @Test func `a buffer grows no further than its distance and the kernel allow`() {
        let site = Site(limitMiB: 8192, roomMiB: 7000)
        for trip in [Site.local, 1000, Site.distant] { site.add(trip: trip, writing: 100 << 20) }
        #expect(site.sizes == [128 << 10, 512 << 10, 6 << 20] && site.budget.limitedCount == 0)
    }

    @Test(arguments: [Site.local, Site.near, Site.distant])
    func `a crowd leaves room for a distant uploader, and does not shrink for it`(trip: Int) {
        let site = Site(limitMiB: 256, roomMiB: 0)
        site.add(4000, trip: trip, writing: 200_000)
        let sizes = site.sizes
        site.add(trip: Site.distant, writing: 1_000_000)
        #expect(site.sizes.last ?? 0 >= 512 << 10 && site.budget.limitedCount > 0)

        site.rest()
        #expect(site.sizes.dropLast() == sizes[...])
    }

    @Test func `distant uploaders take turns, but not while the server keeps them waiting`() {
        let site = Site(limitMiB: 256, roomMiB: 100)
        site.add(2000, trip: Site.distant, writing: 300_000)
        #expect(site.sizes.last == BufferFloor.socketBytes)
        let sizes = site.sizes
        site.rest(hasInput: true)
        #expect(site.sizes == sizes)

        site.rest()
        site.write(1_000_000, on: 1999)
        #expect(site.sizes[1999] >= 1 << 20)
    }

    @Test func `loans go back only when the memory could no longer hold them`() {
        let site = Site(limitMiB: 1024, roomMiB: 800)
        site.add(200, trip: Site.near, writing: 5_000_000)
        let sizes = site.sizes
        site.setRoom(mebibytes: 400)
        site.rest()
        #expect(site.sizes == sizes)

        // A socket that is never idle returns its loan too.
        site.setRoom(mebibytes: 100)
        for index in site.buffers.indices { site.write(1000, on: index) }
        #expect((90 << 20...100 << 20).contains(site.grownBytes))
    }

    @Test(arguments: 0..<UInt64(20))
    func `whatever clients come and go, a full server promises at most five 32nds`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let limit = 64 << random.below(5)
        let site = Site(limitMiB: limit, roomMiB: limit / 4 * 3)
        for _ in 0..<30 {
            switch random.below(5) {
            case 0: site.setRoom(mebibytes: random.within(-limit / 4...limit / 4 * 3))
            case 1: site.rest(hasInput: random.below(2) == 0)
            case 2:
                for _ in 0..<site.buffers.count / 3 {
                    site.budget.release(site.buffers.removeLast())
                }
            default:
                site.add(
                    1 << random.below(10), trip: 16 << random.below(14),
                    writing: 1 << random.within(10...22))
            }
            #expect(site.grownBytes == site.budget.keptBytes + site.budget.lentBytes)
        }

        site.setRoom(mebibytes: 0)
        site.rest(hasInput: true)
        #expect(site.grownBytes <= (limit << 20) / 32 * 5)
    }
}
