import ArgumentParser
import AviaryCommandLine
import AviaryDoctor
import AviaryWire
import Zab

/// A requested membership change.
enum EnsembleChange: Sendable {
    case add(EnsembleConfiguration.Member, isObserver: Bool)
    case remove(ServerID)
    case promote(ServerID)
    case demote(ServerID)
    case replace(ServerID, with: EnsembleConfiguration.Member)
    /// Transfers leadership to the named voter, or if nil, to whichever voter is elected.
    case transfer(to: ServerID?)
    /// Changes the membership to exactly these members.
    case apply([EnsembleConfiguration.Member])

    /// The arguments after `aviary ensemble`, in a canonical form, so that equivalent commands
    /// compare equal.
    var command: String {
        switch self {
        case .add(let member, let isObserver): "add \(member.with(isObserver: isObserver).quoted)"
        case .remove(let id): "remove \(id)"
        case .promote(let id): "promote \(id)"
        case .demote(let id): "demote \(id)"
        case .replace(let old, let member): "replace \(old) \(member.quoted)"
        case .transfer(let successor): "transfer" + (successor.map { " \($0)" } ?? "")
        case .apply(let members):
            "apply " + members.sorted { $0.id < $1.id }.map(\.quoted).joined(separator: " ")
        }
    }

    /// A message saying that the change is already in effect, for example after an earlier run; nil
    /// if it is not.
    func completion(in view: EnsembleView, _ removed: RemovedMembers) -> String? {
        let current = view.configuration
        let isRemoved = { (id: ServerID) in current.member(id) == nil && removed.ids.contains(id) }
        switch self {
        case .add(let member, let isObserver):
            guard current.has(member.with(isObserver: isObserver)) else { return nil }
            return "server \(member.id) is \(isObserver ? "an observer" : "a voter") already"
        case .remove(let id):
            return isRemoved(id) ? "server \(id) has been removed already" : nil
        case .promote(let id):
            return current.member(id)?.isObserver == false ? "server \(id) is a voter already" : nil
        case .demote(let id):
            return current.member(id)?.isObserver == true
                ? "server \(id) is an observer already" : nil
        case .replace(let old, let member):
            guard isRemoved(old), current.has(member.with(isObserver: false)) else {
                return nil
            }
            return "server \(member.id) has replaced server \(old) already"
        case .transfer(let successor):
            return successor.flatMap {
                $0 == view.leader ? "server \($0) is the leader already" : nil
            }
        case .apply: return nil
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
        case .promote(let id): return current.with(try current.require(id).with(isObserver: false))
        case .demote(let id): return current.with(try current.require(id).with(isObserver: true))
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

/// The reason why a change was refused or rolled back. The membership is unchanged.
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

    /// Whether there is a member with the id, role and addresses of `listed`, which may omit the
    /// client addresses.
    fileprivate func has(_ listed: Member) -> Bool {
        member(listed.id).map { $0.isObserver == listed.isObserver && $0.matches(listed) } ?? false
    }

    func require(_ id: ServerID) throws -> Member {
        guard let member = member(id) else {
            throw EnsembleRefusal(
                reason: "there is no member \(id); the members are \(members.map(\.id).listed)")
        }
        return member
    }

    fileprivate func requireUnused(_ new: Member) throws {
        guard let member = member(new.id) else { return }
        throw EnsembleRefusal(
            reason: member.matches(new)
                ? "server \(new.id) is \(member.isObserver ? "an observer" : "a voter") at this address already; promote and demote change its role"
                : "there is a member \(new.id) already; a new server needs an id of its own")
    }

    /// Returns the existing member with its role changed to that of `listed`, or `listed` itself if
    /// it is new. `listed` may omit the client addresses, but must not change any address.
    fileprivate func keepingAddresses(of listed: Member) throws -> Member {
        guard let member = member(listed.id) else { return listed }
        guard member.matches(listed) else {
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
            throw ValidationError("write each server as N=host:2888:3888")
        }
        do throws(MemberLine.ParseError) {
            self = try MemberLine.member(ServerID(id), String(halves[1]), allowsSeveral: true)
        } catch {
            throw ValidationError("the line of server \(id) \(error.reason)")
        }
    }

    fileprivate func matches(_ listed: Self) -> Bool {
        listed.addresses == addresses && [nil, clientAddress].contains(listed.clientAddress)
            && [nil, secureClientAddress].contains(listed.secureClientAddress)
    }

    fileprivate var quoted: String { "'\(id)=\(text)'" }
}
