/// The current time, supplied by the driver.
package struct Now: Hashable, Sendable {
    /// Monotonic time, for timeouts.
    package var monotonicMilliseconds: Int64
    /// Milliseconds since 1970, for `ctime` and `mtime`.
    package var wallMilliseconds: Int64

    package init(monotonicMilliseconds: Int64, wallMilliseconds: Int64) {
        self.monotonicMilliseconds = monotonicMilliseconds
        self.wallMilliseconds = wallMilliseconds
    }
}
