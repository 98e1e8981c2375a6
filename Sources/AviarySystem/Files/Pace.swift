import AviaryCore

/// Keeps a thread that writes much from taking the disk for itself.
package struct Pace {
    private let bytesPerSecond: Int
    private let start = Clock.now.monotonicMilliseconds
    private var bytes = 0

    package init(bytesPerSecond: Int) {
        self.bytesPerSecond = bytesPerSecond
    }

    /// Sleeps if it has gone too fast.
    package mutating func wrote(_ count: Int) {
        bytes += count
        let due = Int64(bytes * 1000 / bytesPerSecond)
        let early = due - (Clock.now.monotonicMilliseconds - start)
        if early > 0 { Clock.sleep(milliseconds: early) }
    }
}
