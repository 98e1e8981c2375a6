import AviaryWire
import NIOCore

extension ZooKeeper {
    /// Validates a transaction without sending it. Throws the same `.invalidArgument` as submitting
    /// it would.
    package func validate(_ multi: Multi) throws(ClientError) {
        let configuration = configuration
        let operation = Request.multi(multi).operation
        var frame = ByteBuffer()
        RequestHeader(xid: 0, type: operation.opCode.rawValue).write(to: &frame)
        operation.resolvingACLs(default: configuration.defaultACL).prefixed(by: chroot).write(
            to: &frame)
        let isTooLong = frame.readableBytes > configuration.maximumRequestBytes
        if let detail = isTooLong ? configuration.lengthComplaint : operation.complaint {
            throw ClientError(.invalidArgument, operation: "multi", detail: detail)
        }
    }
}

extension ClientConfiguration {
    var lengthComplaint: String {
        "the request is longer than \(maximumRequestBytes) bytes; send less, or raise maximumRequestBytes and the "
            + "servers' jute.maxbuffer"
    }
}
