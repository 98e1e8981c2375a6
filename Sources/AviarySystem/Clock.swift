package import AviaryCore
import Glibc

/// The machine's clocks.
package enum Clock {
    package static var now: Now {
        Now(
            monotonicMilliseconds: monotonicNanoseconds / 1_000_000,
            wallMilliseconds: wallMilliseconds)
    }

    /// The wall-clock time in milliseconds since 1970.
    package static var wallMilliseconds: Int64 { read(CLOCK_REALTIME) / 1_000_000 }

    /// The CPU time used by the calling thread.
    package static var threadMicroseconds: Int64 { read(CLOCK_THREAD_CPUTIME_ID) / 1000 }
    package static var processSeconds: Double { Double(read(CLOCK_PROCESS_CPUTIME_ID)) / 1e9 }
    package static var monotonicNanoseconds: Int64 { read(CLOCK_MONOTONIC) }

    /// Blocks the thread.
    package static func sleep(milliseconds: Int64) { usleep(UInt32(milliseconds * 1000)) }

    /// Reads a clock, in nanoseconds.
    private static func read(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        unsafe clock_gettime(clock, &time)
        return Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec)
    }
}
