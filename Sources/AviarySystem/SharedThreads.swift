import CGlibc
import NIOCore

/// Bounds what a process spends on threads. NIO's singletons would each start one for every processor.
package enum SharedThreads {
    /// For name lookups, certificate reloads and reports. They mostly wait, so processors do not matter.
    private static let blockingThreads = 4
    /// For the connections of commands.
    private static let maximumEventLoops = 4
    /// `ulimit -d` counts whole stacks, by default 8 MiB each, however little of them is used.
    private static let limitedStackBytes = 2 << 20

    /// Call once, before anything uses NIO. NIO's own environment variables take precedence.
    package static func limit() {
        if OwnProcess.dataLimit != .max { aviary_limit_stacks(limitedStackBytes) }
        if Environment["NIO_SINGLETON_BLOCKING_POOL_THREAD_COUNT"] == nil {
            NIOSingletons.blockingPoolThreadCountSuggestion = blockingThreads
        }
        if Environment["NIO_SINGLETON_GROUP_LOOP_COUNT"] == nil {
            NIOSingletons.groupLoopCountSuggestion = min(Processors.allowed, maximumEventLoops)
        }
    }
}
