import AviaryCore
import CGlibc
import Glibc

/// Gives memory back to the system after a storm: glibc keeps what threads have freed.
package struct Memory: Sendable {
    /// The time between two looks, in seconds.
    package static let intervalSeconds: Int64 = 5
    /// What may lie idle at once, and for long.
    private static let idleBytes = 8 << 20
    private static let restBytes = 2 << 20
    /// After so many looks without giving anything back, little is enough to do it.
    private static let longLooks = 1
    /// A look passes every free piece of the heap, of which there are a million where a million nodes
    /// have gone, and whoever allocates waits for it meanwhile. So it takes at most one part in so many
    /// of all time.
    private static let restPerLook: Int64 = 5000

    /// What was idle when all that could be given back had been.
    private var restingBytes = 0
    private var looks = 0
    /// In milliseconds of the monotonic clock.
    private var nextLook: Int64 = 0

    package init() {}

    /// To be called before there are threads. With a heap for each of them, what one frees another
    /// cannot use; and unless it is told how much to keep, glibc keeps up to 64 MiB at the end of
    /// each, which no trim gives back.
    package static func tune(loops: Int) {
        let loopsPerHeap = 4
        aviary_malloc_tune(Int32((loops + loopsPerHeap - 1) / loopsPerHeap), keptBytes)
    }

    /// Enough for the largest frame and its reply, so that they do not come from the system each time.
    private static let keptBytes = 4 << 20

    /// To be called at each interval. Whoever allocates may have to wait for it, so nothing happens
    /// unless much lies idle.
    package mutating func tidy() {
        guard Clock.now.monotonicMilliseconds >= nextLook, let before = look() else { return }
        looks += 1
        let gain = before.idle - restingBytes
        let isMuch = gain > Self.idleBytes + before.used / 8
        guard isMuch || (looks > Self.longLooks && gain > Self.restBytes) else { return }
        looks = 0
        aviary_malloc_trim()
        // What is allocated is as much as before; to look again would hold everybody up again.
        restingBytes = Self.processBytes.map { max(0, $0.resident - before.used) } ?? before.idle
    }

    private mutating func look() -> (idle: Int, used: Int)? {
        // Of the thread: how long it had to wait for a processor says nothing of the heap.
        let start = Clock.threadMicroseconds
        let idle = Self.idle
        let took = Clock.threadMicroseconds - start
        nextLook = Clock.now.monotonicMilliseconds + Self.restPerLook * took / 1000
        return idle
    }

    /// Bytes that are allocated, and resident bytes that are not.
    package static var idle: (idle: Int, used: Int)? {
        let used = aviary_malloc_used()
        return processBytes.map { (max(0, $0.resident - used), used) }
    }

    package static var processBytes: (virtual: Int, resident: Int)? {
        guard let text = try? readTextFile("/proc/self/statm") else { return nil }
        let pages = text.split(separator: " ").prefix(2).compactMap { Int($0) }
        return pages.count == 2 ? (pages[0] * pageBytes, pages[1] * pageBytes) : nil
    }

    /// What the machine has.
    package static var machineBytes: Int { pageBytes * Int(sysconf(Int32(_SC_PHYS_PAGES))) }

    private static var pageBytes: Int { Int(sysconf(Int32(_SC_PAGESIZE))) }
}
