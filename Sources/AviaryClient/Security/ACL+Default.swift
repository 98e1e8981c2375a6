public import AviaryWire

extension ACL {
    /// A placeholder, which the client replaces with ``ClientConfiguration/defaultACL`` when it sends a request.
    /// Other entries can be appended to it.
    public static let clientDefault = [ACL(.all, "", "client default")]
}

extension Operation {
    func resolvingACLs(default list: [ACL]) -> Operation {
        func resolved(_ acl: [ACL]?) -> [ACL]? {
            if acl == ACL.clientDefault { return list }
            guard let acl, acl.contains(ACL.clientDefault[0]) else { return acl }
            return acl.flatMap { $0 == ACL.clientDefault[0] ? list : [$0] }
        }
        if case .create(let code, var request) = self {
            request.acl = resolved(request.acl)
            return .create(code, request)
        }
        if case .setACL(var request) = self {
            request.acl = resolved(request.acl)
            return .setACL(request)
        }
        guard case .multi(var multi) = self else { return self }
        for index in multi.operations.indices {
            guard case .create(let code, var request) = multi.operations[index] else { continue }
            request.acl = resolved(request.acl)
            multi.operations[index] = .create(code, request)
        }
        return .multi(multi)
    }
}
