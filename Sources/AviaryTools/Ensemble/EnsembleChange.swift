import ArgumentParser
import AviaryWire
import Zab

/// A requested membership change.
enum EnsembleChange: Sendable {
    case add(EnsembleConfiguration.Member, isObserver: Bool)
    case remove(ServerID)
    case promote(ServerID)
    case demote(ServerID)
    case replace(ServerID, with: EnsembleConfiguration.Member)
    case transfer
    /// Exactly these members.
    case apply([EnsembleConfiguration.Member])

    /// The arguments after `aviary ensemble`, the same for every spelling of one change.
    var command: String {
        switch self {
        case .add(let member, let isObserver): "add \(member.with(isObserver: isObserver).quoted)"
        case .remove(let id): "remove \(id)"
        case .promote(let id): "promote \(id)"
        case .demote(let id): "demote \(id)"
        case .replace(let old, let member): "replace \(old) \(member.quoted)"
        case .transfer: "transfer"
        case .apply(let members):
            "apply " + members.sorted { $0.id < $1.id }.map(\.quoted).joined(separator: " ")
        }
    }

    /// The members after the change.
    func target(from current: EnsembleConfiguration) throws -> EnsembleConfiguration {
        switch self {
        case .add(let member, let isObserver):
            try current.requireUnused(member)
            return current.with(member.with(isObserver: isObserver))
        case .remove(let id):
            return current.with(nil, without: try current.require(id).id)
        case .promote(let id): return try current.changingRole(of: id, toObserver: false)
        case .demote(let id): return try current.changingRole(of: id, toObserver: true)
        case .replace(let old, let member):
            try current.requireUnused(member)
            return current.with(
                member.with(isObserver: false), without: try current.require(old).id)
        case .transfer: return current
        case .apply(let members):
            guard Set(members.map(\.id)).count == members.count else {
                throw EnsembleRefusal(reason: "the list has two members with the same id")
            }
            return EnsembleConfiguration(members: try members.map(current.keepingAddresses))
        }
    }
}

/// Why a change is not made. The members are as they were.
struct EnsembleRefusal: Error {
    let reason: String
}

extension EnsembleConfiguration {
    /// This configuration with one member added or changed, and another removed.
    func with(_ member: Member?, without old: ServerID? = nil) -> EnsembleConfiguration {
        let others = members.filter { $0.id != old && $0.id != member?.id }
        return EnsembleConfiguration(
            members: others + (member.map { [$0] } ?? []), version: version)
    }

    fileprivate func require(_ id: ServerID) throws -> Member {
        guard let member = member(id) else {
            throw EnsembleRefusal(
                reason: "there is no member \(id); the members are \(members.map(\.id).listed)")
        }
        return member
    }

    fileprivate func requireUnused(_ new: Member) throws {
        guard let member = member(new.id) else { return }
        throw EnsembleRefusal(
            reason: member.addresses == new.addresses
                ? "server \(new.id) is \(member.isObserver ? "an observer" : "a voter") at this address already, so there is nothing to add"
                : "there is a member \(new.id) already; a new server needs an id of its own")
    }

    fileprivate func changingRole(of id: ServerID, toObserver: Bool) throws -> Self {
        let member = try require(id)
        guard member.isObserver != toObserver else {
            throw EnsembleRefusal(
                reason: "server \(id) is \(toObserver ? "an observer" : "a voter") already")
        }
        return with(member.with(isObserver: toObserver))
    }

    /// A listed member as it is now, in its new role. Its line may leave out the client addresses.
    fileprivate func keepingAddresses(of listed: Member) throws -> Member {
        guard let member = member(listed.id) else { return listed }
        guard listed.addresses == member.addresses,
            [nil, member.clientAddress].contains(listed.clientAddress),
            [nil, member.secureClientAddress].contains(listed.secureClientAddress)
        else {
            throw EnsembleRefusal(
                reason: "server \(member.id) is \(member.text), and cannot change its address; "
                    + "give the server at the new address a new id")
        }
        return member.with(isObserver: listed.isObserver)
    }
}

extension EnsembleConfiguration.Member {
    /// Reads `N=host:2888:3888`, with or without `server.` before it.
    init(line: String) throws {
        let text = line.hasPrefix("server.") ? line.dropFirst("server.".count) : line[...]
        let halves = text.split(separator: "=", maxSplits: 1)
        guard halves.count == 2, let id = Int64(halves[0]) else {
            throw ValidationError("write a server as N=host:2888:3888, not as \"\(line)\"")
        }
        do throws(MemberLine.Mistake) {
            self = try MemberLine.member(ServerID(id), String(halves[1]), allowsSeveral: true)
        } catch {
            throw ValidationError("the line of server \(id) \(error.reason)")
        }
    }

    func with(isObserver: Bool) -> EnsembleConfiguration.Member {
        EnsembleConfiguration.Member(
            id: id, addresses: addresses, isObserver: isObserver, clientAddress: clientAddress,
            secureClientAddress: secureClientAddress)
    }

    fileprivate var quoted: String { "'\(id)=\(text)'" }
}
