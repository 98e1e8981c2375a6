package import AviaryWire

/// One node of an export. An export has one line of JSON per node, parents first.
///
/// `{"format":2,"path":"/b","kind":"persistent","data":"new","base64":"bmV3","acl":[["cdrwa","world","anyone"]]}`:
/// `data` is null where the bytes are not text, and `base64` is null for null data.
package struct ExportLine: Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case persistent
        case container
        case ttl
    }

    /// The path relative to the exported node, which is "/".
    package let path: String
    package let kind: Kind
    package let data: [UInt8]?
    package let acl: [ACL]
    package let ttlMilliseconds: Int64?
    /// The number of children ever created, including deleted children; 0 if it is unknown.
    package let createdChildren: Int64

    private static let format = 2

    package init(
        _ path: Path, below top: Path, owner: NodeOwner, data: [UInt8]?, acl: [ACL],
        createdChildren: Int64
    ) {
        let relative = top == .root ? path.bytes[...] : path.bytes.dropFirst(top.bytes.count)
        self.path = relative.isEmpty ? "/" : String(decoding: relative, as: UTF8.self)
        ttlMilliseconds = owner.ttlMilliseconds
        kind = owner.isContainer ? .container : ttlMilliseconds == nil ? .persistent : .ttl
        self.data = data
        self.acl = acl
        self.createdChildren = createdChildren
    }

    /// - Parameter annotate: adds members that `import` ignores.
    package func json(annotate: (inout JSONWriter) -> Void = { _ in }) -> [UInt8] {
        var json = JSONWriter()
        json.beginObject()
        json.add("format", Self.format)
        annotate(&json)
        json.add("path", path)
        json.add("kind", kind.rawValue)
        if let ttlMilliseconds { json.add("ttlMilliseconds", ttlMilliseconds) }
        if createdChildren > 0 { json.add("createdChildren", createdChildren) }
        json.add(textOf: data)
        json.beginArray("acl")
        for entry in acl {
            json.add(
                nil,
                [
                    ACLText.letters(entry.permissions), entry.identity.scheme.description,
                    entry.identity.id.description,
                ])
        }
        json.endArray()
        json.endObject()
        return json.bytes + [UInt8(ascii: "\n")]
    }
}
