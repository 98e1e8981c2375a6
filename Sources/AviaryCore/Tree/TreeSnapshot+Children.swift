package import AviaryWire

extension TreeSnapshot {
    /// The names and ids of a node's children, sorted bytewise by name.
    package func childNames(of parent: NodeID) -> [(name: ByteString, id: NodeID)] {
        var children: [(name: ByteString, id: NodeID)] = []
        var id = nodes[parent].firstChild
        while id != .none {
            children.append((ByteString([UInt8](copying: nodes[id].name)), id))
            id = nodes[id].nextSibling
        }
        return children.sorted { $0.name < $1.name }
    }

    package func stat(of id: NodeID) -> Stat { nodes[id].clientStat(extendedTypes: extendedTypes) }

    package func acl(of id: NodeID) -> [ACL] { acls[nodes[id].acl] }

    package func examinedACL(of id: NodeID) -> ExaminedACL { acls.examined(nodes[id].acl) }
}
