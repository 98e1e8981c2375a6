import AviaryCore
import AviaryWire
import NIOCore

/// Sends ClickHouse Keeper's requests, and checks their replies against the history.
extension SimulatedClient {
    func makeKeeperRequest() -> ClientOperation.Request {
        switch random.below(6) {
        case 0: .list(topPath(), watch: random.below(3) == 0)
        case 1: .multiRead([path(), path()])
        case 2, 3: .keeperWrite(makeKeeperWrite())
        default: .keeperMulti((0...random.below(4)).map { _ in makeKeeperWrite() })
        }
    }

    private func makeKeeperWrite() -> KeeperWrite {
        switch random.below(10) {
        case 0: .checkNotExists(path())
        case 1: .checkStat(path())
        case 2: .tryRemove(path())
        case 3, 4: .removeRecursive(topPath(), limit: Int32(2 + random.below(3)))
        case 5: .createIfNotExists(topPath() / "e", data: data(), .ephemeral)
        default: .createIfNotExists(path(), data: data(), .persistent)
        }
    }

    // MARK: Writes

    /// - Parameter error: the request's error code, or for a multi, that of the failed operation.
    func judge(
        _ writes: [KeeperWrite], _ zxid: Zxid, error: Int32, _ simulator: Simulator
    ) {
        let failure = ZooKeeperError(rawValue: error)
        let judged: [ZooKeeperError] = [.noNode, .nodeExists, .badVersion, .notEmpty]
        guard failure.map(judged.contains) ?? true else { return }
        simulator.statistics[.keeperRequests] += 1
        let model = simulator.checker.history.model
        let before = Self.paths(in: model, at: Zxid(zxid.rawValue - 1))
        var expected = before
        var expectedFailure: ZooKeeperError?
        do throws(ZooKeeperError) {
            try KeeperWrite.apply(writes, to: &expected, byteLimit: knobs.maximumFrameLength)
        } catch {
            (expected, expectedFailure) = (before, error)
        }
        if failure != expectedFailure || expected.sorted() != Self.paths(in: model, at: zxid) {
            simulator.fail(
                .writesLinearizable,
                "\(name) asks for \(writes) with \(before), and \(zxid) has another outcome: \(error)"
            )
        }
    }

    /// Reads the results of a multi. There must be one result for each operation.
    ///
    /// - Returns: the error that failed the multi, or 0.
    func readResults(
        of writes: [KeeperWrite], from reader: inout JuteReader
    ) throws(WireError) -> Int32 {
        var error: Int32 = 0
        for write in writes {
            let header = try MultiHeader(from: &reader)
            if header.type == OpCode.error.rawValue {
                let code = try reader.readInt()
                if error == 0 { error = code }
                continue
            }
            guard header.type == write.code.rawValue else { throw .unknownType(header.type) }
            if case .createIfNotExists(let path, _, _) = write, try reader.readPath() != path {
                throw .unknownType(header.type)
            }
        }
        guard try MultiHeader(from: &reader) == .end else { throw .truncated }
        return error
    }

    /// The nodes that Keeper's writes can touch, sorted.
    private static func paths(in model: TreeModel, at zxid: Zxid) -> [Path] {
        let tops = (0..<topCount).map { Path("/n\($0)") }.filter { model.node($0, at: zxid) != nil }
        return
            (tops + tops.flatMap { top in model.children(of: top, at: zxid).map { top.child($0) } })
            .sorted()
    }

    // MARK: Reads

    func judgeList(
        of path: Path, _ header: ReplyHeader, _ reader: inout JuteReader, _ simulator: Simulator
    ) throws(WireError) {
        simulator.statistics[.keeperRequests] += 1
        let (model, zxid) = (simulator.checker.history.model, header.zxid)
        guard header.error == 0 else {
            if model.node(path, at: zxid) != nil { misread("\(path)", zxid, simulator) }
            return
        }
        let list = try ListReply(from: &reader)
        guard list.names.map(\.bytes) == model.children(of: path, at: zxid),
            list.stats.count == list.names.count, list.data.count == list.names.count
        else { return misread("children of \(path)", zxid, simulator) }
        for (index, name) in list.names.enumerated() {
            let child = path.child(name.bytes)
            let node = model.node(child, at: zxid)
            if list.data[index] != node?.data { misread("data of \(child)", zxid, simulator) }
            judge(list.stats[index], node, child, zxid, simulator)
        }
    }

    func judgeMultiRead(
        of paths: [Path], _ zxid: Zxid, _ reader: inout JuteReader, _ simulator: Simulator
    ) throws(WireError) {
        simulator.statistics[.keeperRequests] += 1
        for path in paths {
            let header = try MultiHeader(from: &reader)
            guard header.type == OpCode.getData.rawValue else { throw .unknownType(header.type) }
            let node = simulator.checker.history.model.node(path, at: zxid)
            let reply = header.error == 0 ? try DataReply(from: &reader) : nil
            if reply?.data != node?.data { misread("data of \(path)", zxid, simulator) }
        }
    }
}
