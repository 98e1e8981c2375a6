import AviaryCore

/// Rate-limits a thread's writes, so that it does not monopolize the disk.
package struct Pace {
    private let bytesPerSecond: Int
    private let start = Clock.now.monotonicMilliseconds
    private var bytes = 0

    package init(bytesPerSecond: Int) {
        self.bytesPerSecond = bytesPerSecond
    }

    /// Records a write, and sleeps if the rate is exceeded.
    package mutating func wrote(_ count: Int) {
        bytes += count
        let due = Int64(bytes * 1000 / bytesPerSecond)
        let early = due - (Clock.now.monotonicMilliseconds - start)
        if early > 0 { Clock.sleep(milliseconds: early) }
    }
}
