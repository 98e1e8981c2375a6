package import AviaryWire

/// The constraints on members, in a configuration file and in a reconfiguration alike.
package struct MemberRules: Sendable {
    package enum Violation: Error, Hashable {
        case invalidID
        case idTooHighForExtendedTypes
        case severalAddresses
        /// Session ids begin with the low byte of their server's id.
        case sameLowByte(as: ServerID)
        case sameAddress(String, as: ServerID)
    }

    /// With a higher server id, session ids would look like TTL node owners.
    package static let highestExtendedID: Int64 = 254

    private let allowsSeveralAddresses: Bool
    private let extendedTypes: Bool
    private var lowBytes: [Int64: ServerID] = [:]
    private var addresses: [String: ServerID] = [:]

    package init(allowsSeveralAddresses: Bool, extendedTypes: Bool) {
        self.allowsSeveralAddresses = allowsSeveralAddresses
        self.extendedTypes = extendedTypes
    }

    /// Adds a member, and checks it against the members added earlier.
    package mutating func add(_ member: EnsembleConfiguration.Member) -> Violation? {
        let id = member.id
        var clash = lowBytes.updateValue(id, forKey: id.rawValue & 0xff).map(Violation.sameLowByte)
        for address in member.endpoints() {
            guard let holder = addresses.updateValue(id, forKey: address) else { continue }
            clash = clash ?? .sameAddress(address, as: holder)
        }
        guard 0..<Int64.max ~= id.rawValue else { return .invalidID }
        if extendedTypes, id.rawValue > Self.highestExtendedID { return .idTooHighForExtendedTypes }
        if member.addresses.count > 1, !allowsSeveralAddresses { return .severalAddresses }
        return clash
    }

    /// Checks only the members that change, so that an invalid list that an Apache leader accepted
    /// can be repaired.
    package consuming func allows(
        _ next: EnsembleConfiguration, after current: EnsembleConfiguration
    ) -> Bool {
        for member in next.members where current.members.contains(member) { _ = add(member) }
        for member in next.members where !current.members.contains(member) {
            if add(member) != nil { return false }
        }
        return next.groups.isEmpty || next.verifier.isQuorum(next.voters)
    }
}
