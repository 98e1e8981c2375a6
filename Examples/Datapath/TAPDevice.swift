import CDatapath
import Dispatch
import FoundationEssentials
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
    private let reading = DispatchGroup()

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
        reading.enter()
        reader.setCancelHandler { [reading] in reading.leave() }
        reader.resume()
    }

    deinit {
        reader.cancel()
        reading.notify(queue: .global()) { [descriptor] in close(descriptor) }
    }

    /// Nil if the device has been deleted, or moved to another network namespace.
    package var isUp: Bool? {
        let state = datapath_link_state(descriptor)
        // Dispatch polls a deleted device in a busy loop, without calling the handler.
        if state < 0, errno == EBADFD { reader.cancel() }
        return state < 0 ? nil : state == 1
    }

    /// Whether the device is up and, if it is bridged, another port of the bridge has a carrier. The
    /// bridge would otherwise hide an unplugged cable.
    package func hasLink(named name: String) -> Bool {
        guard isUp == true else { return false }
        let bridged = try? FileManager.default.contentsOfDirectory(
            atPath: "/sys/class/net/\(name)/master/brif")
        return bridged?.contains { $0 != name && Self.hasCarrier($0) } ?? true
    }

    private static func hasCarrier(_ name: String) -> Bool {
        FileManager.default.contents(atPath: "/sys/class/net/\(name)/carrier")?.first
            == UInt8(ascii: "1")
    }

    /// A device that is down drops the frame.
    ///
    /// - Returns: whether the device has taken it.
    @discardableResult
    package func send(_ frame: [UInt8]) -> Bool { write(descriptor, frame, frame.count) >= 0 }
}
