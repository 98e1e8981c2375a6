package import AviaryWire

extension JSONWriter {
    /// - Parameter withDataLength: false if the object has that field already.
    package mutating func add(_ stat: Stat, withDataLength: Bool = true) {
        add("czxid", stat.czxid)
        add("mzxid", stat.mzxid)
        add("pzxid", stat.pzxid)
        add("ctime", stat.ctime)
        add("mtime", stat.mtime)
        add("version", stat.version)
        add("cversion", stat.cversion)
        add("aversion", stat.aversion)
        add("ephemeralOwner", SessionID(stat.ephemeralOwner))
        if withDataLength { add("dataLength", stat.dataLength) }
        add("numChildren", stat.numChildren)
    }
}
