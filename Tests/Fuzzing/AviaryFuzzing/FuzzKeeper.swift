import AviaryWire
import NIOCore

/// ClickHouse Keeper's requests among ordinary writes, on two connections that have read the feature flags.
///
/// An input is the server's settings, a byte, and then requests. Each has an order, a byte; the
/// length of its body, a byte; and the body. The order chooses the type and the connection, and
/// whether the disk catches up afterwards.
func fuzzKeeper(_ bytes: [UInt8]) {
    let types: [OpCode] = [
        .filteredList, .checkNotExists, .createIfNotExists, .removeRecursive, .checkStat,
        .tryRemove,
        .listWithStatAndData, .multi, .multiRead, .create, .delete, .setData, .setACL,
        .closeSession,
    ]
    var input = FuzzInput(bytes)
    let server = FuzzServer(profile: input.byte() & ~16)
    let innocent = server.establish(isAuthenticating: true)
    let clients = (0..<2).map { _ in server.establish(isAuthenticating: true) }
    var flags = ByteBuffer()
    flags.writeJute(KeeperFeatures.path)
    flags.writeBool(false)
    for client in clients { client.request(OpCode.getData.rawValue, xid: 0, Array(buffer: flags)) }
    var xid: Int32 = 0
    while !input.isEmpty {
        let order = input.byte()
        let body = input.take(Int(input.byte()))
        let (type, client) = (types[Int(order & 15) % types.count], clients[Int(order >> 4 & 1)])
        xid += 1
        client.request(type.rawValue, xid: xid, body)
        if order & 32 != 0 { server.persist() }
        if order & 64 != 0 { server.settle() }
        guard type == .multi || type == .multiRead, let (header, answer) = client.lastAnswer,
            header.xid == xid, header.error == 0
        else { continue }
        do throws(WireError) {
            try checkResults(answer, of: try operations(of: type, in: body))
        } catch {
            fatalError("a multi that was answered can be read, and so can its results: \(error)")
        }
    }
    innocent.checkPing()
    server.finish()
}

private func operations(of type: OpCode, in body: [UInt8]) throws(WireError) -> [OperationOutline] {
    let reader = JuteReader(body.raw)
    return try OperationOutline.all(in: type, reader)
}

private func checkResults(_ answer: [UInt8], of operations: [OperationOutline]) throws(WireError) {
    var reader = JuteReader(answer.raw)
    for operation in operations {
        let header = try MultiHeader(from: &reader)
        must(!header.done, "there is a result for each operation")
        if header.type == OpCode.error.rawValue {
            try reader.skip(4)
            continue
        }
        let isSpecial = operation.code == .createContainer || operation.code == .createTTL
        let code = isSpecial ? OpCode.create2 : operation.code
        must(header.type == code.rawValue, "a result is of its operation's kind")
        if header.error != 0 { continue }
        switch code {
        case .create, .create2, .createIfNotExists, .getData: _ = try reader.readBuffer()
        case .getChildren, .getChildren2, .filteredList: _ = try reader.readStrings()
        case .listWithStatAndData: _ = try ListReply(from: &reader)
        default: break
        }
        if [.create2, .setData, .exists, .getData, .getChildren2, .filteredList].contains(code) {
            try reader.skip(Stat.byteCount)
        }
    }
    let end = try MultiHeader(from: &reader)
    must(end == .end && reader.remaining == 0, "a multi's results end after the last")
}
