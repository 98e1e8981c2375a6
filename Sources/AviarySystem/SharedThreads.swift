import NIOCore

/// The sizes of NIO's singletons, which would otherwise each start a thread for every processor.
package enum SharedThreads {
    /// For name lookups, certificate reloads and reports. They mostly wait, so processors do not matter.
    private static let blockingThreads = 4
    /// For the connections of commands.
    private static let maximumEventLoops = 4

    /// Call once, before anything uses NIO. NIO's own environment variables take precedence.
    package static func limit() {
        if Environment["NIO_SINGLETON_BLOCKING_POOL_THREAD_COUNT"] == nil {
            NIOSingletons.blockingPoolThreadCountSuggestion = blockingThreads
        }
        if Environment["NIO_SINGLETON_GROUP_LOOP_COUNT"] == nil {
            NIOSingletons.groupLoopCountSuggestion = min(Processors.allowed, maximumEventLoops)
        }
    }
}
