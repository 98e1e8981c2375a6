import AviaryWire
import NIOCore

@testable import AviaryCore

/// The frames that modelled clients send. Values and watched paths are long, so that few requests fill
/// the memory.
final class ModelledRequests {
    private static let pathsPerBatch = 4
    /// The frame's length and header, the zxid, and the lengths of two lists.
    private static let firstPathOffset = 28

    let nodeBytes: Int
    let nodeCount: Int
    /// What the core charges for the result of `watches`.
    let watchBatchBytes: Int
    let createLarge: ByteBuffer
    let upload: ByteBuffer
    let exists = frame(.exists) { $0.writeRead("/", watch: false) }
    private let read = frame(.getData) { $0.writeRead("/large", watch: false) }
    private let pathBytes: Int
    private let watchTemplate: ByteBuffer
    private let value: ByteBuffer
    private var handshakes: [SessionID: ByteBuffer] = [:]

    init(_ mix: MemoryMix) {
        nodeBytes = mix.limitBytes / 300
        nodeCount = max(1, mix.treeBytes / nodeBytes)
        value = Self.field(byteCount: nodeBytes)

        let large = Self.field(byteCount: mix.largeValueBytes)
        createLarge = Self.create("/large", large)
        upload = Self.set("/large", large)

        pathBytes = mix.limitBytes / 1200
        watchBatchBytes = Self.pathsPerBatch * (pathBytes + 152)
        var path = Self.field(byteCount: pathBytes)
        path.setInteger(UInt8(ascii: "/"), at: 4)
        watchTemplate = Self.frame(.setWatches) {
            $0.writeInteger(Int64(0))
            $0.writeInteger(Int32(0))
            $0.writeInteger(Int32(Self.pathsPerBatch))
            for _ in 0..<Self.pathsPerBatch { $0.writeImmutableBuffer(path) }
            $0.writeInteger(Int32(0))
        }
    }

    func handshake(of session: SessionID) -> ByteBuffer {
        if let known = handshakes[session] { return known }
        var buffer = ByteBuffer()
        let start = buffer.beginFrame()
        // No session ends within a run, so nobody has to ping.
        ConnectRequest(
            lastZxidSeen: .zero, timeoutMilliseconds: 60_000, session: session,
            password: session.password, readOnly: false
        )
        .write(to: &buffer)
        buffer.endFrame(start)
        handshakes[session] = buffer
        return buffer
    }

    func reads(count: Int) -> ByteBuffer {
        var buffer = read
        for _ in 1..<count { buffer.writeImmutableBuffer(read) }
        return buffer
    }

    /// Sets watches on paths that no other batch has.
    func watches(client: Int, batch: Int) -> ByteBuffer {
        var buffer = watchTemplate
        for index in 0..<Self.pathsPerBatch {
            let name = Self.firstPathOffset + index * (4 + pathBytes) + 5
            buffer.setString(String((client << 16 + batch) << 4 + index), at: name)
        }
        return buffer
    }

    func create(_ path: String) -> ByteBuffer { Self.create(path, value) }
    func create(node: Int) -> ByteBuffer { create("/node-\(node)") }
    func overwrite(node: Int) -> ByteBuffer { Self.set("/node-\(node % nodeCount)", value) }

    private static func create(_ path: String, _ value: ByteBuffer) -> ByteBuffer {
        frame(.create) {
            $0.writeText(path)
            $0.writeImmutableBuffer(value)
            ACL.writeList(ACL.openToAll, to: &$0)
            $0.writeInteger(Int32(0))
        }
    }

    private static func set(_ path: String, _ value: ByteBuffer) -> ByteBuffer {
        frame(.setData) {
            $0.writeText(path)
            $0.writeImmutableBuffer(value)
            $0.writeInteger(Int32(-1))
        }
    }

    /// A length, and as many letters.
    private static func field(byteCount: Int) -> ByteBuffer {
        var buffer = ByteBuffer()
        buffer.writeInteger(Int32(byteCount))
        buffer.writeRepeatingByte(UInt8(ascii: "x"), count: byteCount)
        return buffer
    }

    private static func frame(_ code: OpCode, _ body: (inout ByteBuffer) -> Void) -> ByteBuffer {
        var buffer = ByteBuffer()
        let start = buffer.beginFrame()
        RequestHeader(xid: 1, type: code.rawValue).write(to: &buffer)
        body(&buffer)
        buffer.endFrame(start)
        return buffer
    }
}
