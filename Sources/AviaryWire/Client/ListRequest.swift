package import NIOCore

/// The body of filteredList and listWithStatAndData.
package struct ListRequest: Hashable, Sendable {
    /// Which children are listed.
    package enum Filter: UInt8, Sendable {
        case all, persistent, ephemeral
    }

    package var path: Path
    package var watch: Bool
    /// Nil if the request names an unknown filter.
    package var filter: Filter?
    /// The details to return for each child; nil for filteredList.
    package var details: Details?

    package struct Details: Hashable, Sendable {
        package var stats: Bool
        package var data: Bool

        package init(stats: Bool, data: Bool) {
            self.stats = stats
            self.data = data
        }
    }

    package init(path: Path, watch: Bool = false, filter: Filter = .all, details: Details?) {
        self.path = path
        self.watch = watch
        self.filter = filter
        self.details = details
    }

    package init(_ code: OpCode, from reader: inout JuteReader) throws(WireError) {
        path = try reader.readPath()
        watch = try reader.readBool()
        filter = Filter(rawValue: try reader.readByte())
        guard code == .listWithStatAndData else { return }
        let stats = try reader.readBool()
        details = Details(stats: stats, data: try reader.readBool())
    }

    package var opCode: OpCode { details == nil ? .filteredList : .listWithStatAndData }

    package func write(to buffer: inout ByteBuffer) {
        buffer.writeJute(path)
        buffer.writeBool(watch)
        buffer.writeInteger(filter?.rawValue ?? .max)
        guard let details else { return }
        buffer.writeBool(details.stats)
        buffer.writeBool(details.data)
    }
}

/// The reply of listWithStatAndData.
package struct ListReply: Hashable, Sendable {
    package var names: [ByteString]
    /// The parent's stat.
    package var stat: Stat
    /// The children's stats. Both `stats` and `data` are in the order of `names`, and are empty
    /// unless they were requested.
    package var stats: [Stat] = []
    package var data: [[UInt8]?] = []

    package init(from reader: inout JuteReader) throws(WireError) {
        names = try reader.readStrings()
        stat = try Stat(from: &reader)
        for _ in 0..<(try reader.readCount(elementSize: Stat.byteCount) ?? 0) {
            stats.append(try Stat(from: &reader))
        }
        for _ in 0..<(try reader.readCount(elementSize: 4) ?? 0) {
            data.append(try reader.readBuffer())
        }
    }
}
