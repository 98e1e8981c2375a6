import AviaryCore
import CGlibc
import Glibc

/// Returns freed memory to the system after a load spike, because glibc keeps it otherwise.
package struct Memory: Sendable {
    /// The interval between heap checks, in seconds.
    package static let intervalSeconds: Int64 = 5
    /// The amounts of free but resident memory that trigger a trim: `idleBytes` immediately, and
    /// `restBytes` after `longLooks` checks.
    private static let idleBytes = 8 << 20
    private static let restBytes = 2 << 20
    /// After this many checks without a trim, the lower threshold applies.
    private static let longLooks = 1
    /// A check walks every free chunk of the heap (a million chunks after a million nodes are
    /// deleted) and blocks allocation meanwhile. The delay until the next check is therefore the
    /// last check's duration multiplied by this factor.
    private static let restPerLook: Int64 = 5000

    /// The free but resident bytes that remained after the last trim.
    private var restingBytes = 0
    private var looks = 0
    /// The time of the next heap check, in milliseconds of the monotonic clock.
    private var nextLook: Int64 = 0

    package init() {}

    /// Call before any threads start. Limits the number of arenas, because memory freed in one
    /// arena cannot be reused by another. Also sets how much free memory to keep, because by
    /// default glibc keeps up to 64 MiB at the top of each arena, which no trim releases.
    package static func tune(loops: Int) {
        let loopsPerHeap = 4
        aviary_malloc_tune(Int32((loops + loopsPerHeap - 1) / loopsPerHeap), keptBytes)
    }

    /// The free memory that glibc keeps: enough for the largest frame and its reply, so that they
    /// are not allocated from the system each time.
    private static let keptBytes = 4 << 20

    /// Call once per interval. Trimming can block allocation, so it happens only if much memory is
    /// idle.
    package mutating func tidy() {
        guard Clock.now.monotonicMilliseconds >= nextLook, let before = look() else { return }
        looks += 1
        let gain = before.idle - restingBytes
        let isMuch = gain > Self.idleBytes + before.used / 8
        guard isMuch || (looks > Self.longLooks && gain > Self.restBytes) else { return }
        looks = 0
        aviary_malloc_trim()
        // Reuse `before.used`: a trim does not change the allocated size, and measuring it would
        // block allocation a second time.
        restingBytes = Self.processBytes.map { max(0, $0.resident - before.used) } ?? before.idle
    }

    /// Returns free pages to the system now, since threads with another arena cannot reuse them.
    package static func trim() { aviary_malloc_trim() }

    private mutating func look() -> (idle: Int, used: Int)? {
        // Measure thread CPU time, so that scheduling delays do not count as the cost of the check.
        let start = Clock.threadMicroseconds
        let idle = Self.idle
        let took = Clock.threadMicroseconds - start
        nextLook = Clock.now.monotonicMilliseconds + Self.restPerLook * took / 1000
        return idle
    }

    /// The resident bytes that are not allocated (`idle`), and the allocated bytes (`used`).
    package static var idle: (idle: Int, used: Int)? {
        let used = aviary_malloc_used()
        return processBytes.map { (max(0, $0.resident - used), used) }
    }

    package static var processBytes: (virtual: Int, resident: Int)? {
        sizes.map { ($0[0], $0[1]) }
    }

    /// The memory that counts against a limit: the resident pages that no file backs. `ulimit -d`
    /// also counts pages that were never touched, or were returned to the system.
    package static func usedBytes(of limit: Int) -> Int? {
        sizes.map { max($0[1] - $0[2], $0[5] - max(0, OwnProcess.dataLimit - limit)) }
    }

    /// In bytes: virtual, resident, file-backed, code, libraries, and data.
    private static var sizes: [Int]? {
        guard let text = try? readTextFile("/proc/self/statm") else { return nil }
        let pages = text.split(separator: " ").prefix(6).compactMap { Int($0) }
        return pages.count == 6 ? pages.map { $0 * pageBytes } : nil
    }

    /// The machine's physical memory.
    package static var machineBytes: Int { pageBytes * Int(sysconf(Int32(_SC_PHYS_PAGES))) }

    private static var pageBytes: Int { Int(sysconf(Int32(_SC_PAGESIZE))) }
}
