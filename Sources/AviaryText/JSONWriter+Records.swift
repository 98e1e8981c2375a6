package import AviaryWire

extension JSONWriter {
    package mutating func add(_ key: StaticString, _ zxid: Zxid) {
        add(key, hexadecimal: UInt64(bitPattern: zxid.rawValue))
    }

    package mutating func add(_ key: StaticString, _ session: SessionID) {
        add(key, hexadecimal: UInt64(bitPattern: session.rawValue))
    }

    package mutating func add(_ key: StaticString? = nil, _ path: Path) {
        add(key, (path.bytes.isEmpty ? Path.root : path).description)
    }

    package mutating func add(_ key: StaticString, _ list: [ACL]) {
        beginArray(key)
        for entry in list {
            beginObject()
            add("permissions", entry.permissions.rawValue)
            add("scheme", entry.identity.scheme.description)
            add("id", entry.identity.id.description)
            endObject()
        }
        endArray()
    }

    /// Adds the data's length and, if `withBytes` is set, its bytes in base64.
    package mutating func add(data: [UInt8]?, withBytes: Bool) {
        add("dataLength", data?.count ?? 0)
        guard withBytes else { return }
        guard let data else { return addNull("base64") }
        add("base64", unescaped: Base64.encode(data).bytes)
    }

    /// Adds the data in base64, and also as a string if it is valid UTF-8.
    package mutating func add(textOf data: [UInt8]?) {
        guard let data else {
            addNull("data")
            addNull("base64")
            return
        }
        if let text = String(validating: data, as: UTF8.self) {
            add("data", text)
        } else {
            addNull("data")
        }
        add("base64", Base64.encode(data).description)
    }
}
