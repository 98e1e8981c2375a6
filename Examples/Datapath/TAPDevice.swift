import CDatapath
import Dispatch
import Glibc

package struct DatapathError: Error, CustomStringConvertible {
    package let description: String

    package init(description: String) { self.description = description }

    /// Call right after the system call that has failed.
    package static func system(_ action: @autoclosure () -> String) -> DatapathError {
        let reason = String(cString: strerror(errno))
        return DatapathError(description: "cannot \(action()): \(reason)")
    }
}

/// An open TAP device. It is closed with its last reference.
package final class TAPDevice: Sendable {
    package typealias Receiver = @Sendable (_ frames: [[UInt8]]) -> Void

    private static let maximumFrameBytes = 1 << 16
    private static let maximumBatchFrames = 64

    private let descriptor: Int32
    // Dispatch sources are thread-safe.
    private nonisolated(unsafe) let reader: any DispatchSourceRead

    /// Attaches to a device that the host's administrator has created.
    package static func attach(to name: String, receive: @escaping Receiver) throws -> TAPDevice {
        guard if_nametoindex(name) != 0 else {
            throw DatapathError.system("find \(name.debugDescription)")
        }
        let descriptor = datapath_open_tap(name)
        guard descriptor >= 0 else {
            throw DatapathError.system("open \(name.debugDescription) as a TAP device")
        }
        return TAPDevice(descriptor, receive: receive)
    }

    package init(_ descriptor: Int32, receive: @escaping Receiver) {
        self.descriptor = descriptor
        reader = DispatchSource.makeReadSource(fileDescriptor: descriptor, queue: .global())
        reader.setEventHandler {
            var frames: [[UInt8]] = []
            withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Self.maximumFrameBytes) {
                buffer in
                while frames.count < Self.maximumBatchFrames,
                    case let count = read(descriptor, buffer.baseAddress, buffer.count), count > 0
                {
                    frames.append(Array(buffer.prefix(count)))
                }
            }
            if !frames.isEmpty { receive(frames) }
        }
        reader.setCancelHandler { close(descriptor) }
        reader.resume()
    }

    deinit { reader.cancel() }

    /// Nil if the device has been deleted, or moved to another network namespace.
    package var isUp: Bool? {
        let state = datapath_link_state(descriptor)
        return state < 0 ? nil : state == 1
    }

    /// A device that is down drops the frame.
    ///
    /// - Returns: whether the device has taken it.
    @discardableResult
    package func send(_ frame: [UInt8]) -> Bool { write(descriptor, frame, frame.count) >= 0 }
}
