import AviaryWire
import NIOCore

/// Access to a node's individual children, for requests that filter or remove them.
extension DataTree {
    /// The ids of a node's children, oldest first. O(children).
    func children(of parent: NodeID) -> [NodeID] {
        var children: [NodeID] = []
        children.reserveCapacity(Int(nodes[parent].numChildren))
        var id = nodes[parent].firstChild
        while id != .none {
            children.append(id)
            id = nodes[id].nextSibling
        }
        return children
    }

    func name(of id: NodeID) -> [UInt8] { nodes.read(id) { [UInt8](copying: $0.name) } }

    /// The encoded size of a child's entries in a listing.
    func listedByteCount(of id: NodeID, _ details: ListRequest.Details?) -> Int {
        let (name, data) = nodes.read(id) { (4 + $0.nameLength, $0.dataFieldByteCount) }
        return name + (details?.stats == true ? Stat.byteCount : 0)
            + (details?.data == true ? data : 0)
    }

    func writeNames(of children: [NodeID], to reply: inout ByteBuffer) {
        reply.writeVector(children) { reply, id in nodes.read(id) { reply.writeJute($0.name) } }
    }

    func writeData(of children: [NodeID], to reply: inout ByteBuffer) {
        reply.writeVector(children) { reply, id in
            nodes.read(id) { node in
                reply.writeFields(byteCount: node.dataFieldByteCount) { node.writeData(to: &$0) }
            }
        }
    }
}
