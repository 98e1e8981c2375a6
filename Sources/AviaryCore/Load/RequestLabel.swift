import AviaryWire

/// The parts of a request that diagnostics may record: its operation and its path, but no value and
/// no credentials.
struct RequestLabel {
    static let maximumPathBytes = 256

    private(set) var operation = OpCode.error
    /// The path's position in the frame; empty if there is none.
    private(set) var path = 0..<0

    /// A multi gets the path of a random part, in proportion to the parts' sizes.
    init(_ frame: RawSpan, isHandshake: Bool = false, using random: inout SeededRandom) {
        var reader = JuteReader(frame)
        if isHandshake { operation = .createSession }
        guard !isHandshake, let header = try? RequestHeader(from: &reader) else { return }
        operation = OpCode(rawValue: header.type) ?? .error
        if operation.beginsWithPath {
            if let range = try? reader.readRange() { path = range }
        } else if operation == .multi || operation == .multiRead {
            let position = reader.position + random.below(reader.remaining + 1)
            var multi = MultiBody(reader)
            while let part = try? OperationOutline.next(in: &multi) {
                path = part.path
                if part.body.upperBound >= position { break }
            }
        }
    }

    /// Copies a path, or its deepest ancestor that fits `maximumPathBytes`.
    static func copy(_ path: RawSpan, to bytes: inout [UInt8]) {
        let slash = UInt8(ascii: "/")
        bytes.removeAll(keepingCapacity: true)
        guard path.byteCount > 0, path.byte(at: 0) == slash else { return }
        var end = min(path.byteCount, maximumPathBytes)
        while end > 1, end < path.byteCount, path.byte(at: end) != slash { end -= 1 }
        for offset in 0..<end { bytes.append(path.byte(at: offset)) }
    }
}

extension OpCode {
    /// Whether the first field of the request, and of its transaction, is a path.
    var beginsWithPath: Bool {
        switch self {
        case .create, .delete, .exists, .getData, .setData, .getACL, .setACL, .getChildren, .sync,
            .getChildren2, .check, .create2, .checkWatches, .removeWatches, .createContainer,
            .deleteContainer, .createTTL, .getEphemerals, .getAllChildrenNumber, .addWatch,
            .filteredList, .checkNotExists, .createIfNotExists, .removeRecursive, .checkStat,
            .tryRemove, .listWithStatAndData:
            true
        case .notification, .ping, .multi, .reconfig, .multiRead, .auth, .setWatches, .sasl,
            .setWatches2, .whoAmI, .createSession, .closeSession, .error:
            false
        }
    }
}
