package import NIOCore
import NIOSSL

extension Channel {
    /// Whether the pipeline encrypts what is written. Call on the event loop.
    package var hasTLS: Bool {
        (try? pipeline.syncOperations.handler(type: NIOSSLHandler.self)) != nil
    }
}
