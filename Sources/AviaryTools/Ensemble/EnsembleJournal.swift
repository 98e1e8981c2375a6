import AviaryClient
import AviaryText
import AviaryWire
import Zab

/// The change in progress, stored in a znode so that an interrupted command can finish or roll back
/// when it is run again. The member list alone cannot distinguish a permanent observer from a
/// leader that was temporarily demoted during a transfer.
struct EnsembleJournal: Sendable, Equatable {
    /// The journal's node is a child of `/zookeeper/config`, so that only clients that may
    /// reconfigure can write it.
    static let path: Path = "/zookeeper/config/change"

    let command: String
    /// The configuration before the change (including its version), followed by the configuration
    /// after each step.
    let history: [EnsembleConfiguration]

    var bytes: [UInt8] {
        Array(([command] + history.map(\.text.description)).joined(separator: "\n\n").utf8)
    }

    /// The part of the history that led to `current`; nil if the change has not begun, or someone
    /// else has changed the members since.
    func progress(at current: EnsembleConfiguration) -> ArraySlice<EnsembleConfiguration>? {
        guard let first = history.first, current.version > first.version,
            let index = history.indices.dropFirst().first(where: {
                history[$0].members == current.members
            })
        else { return nil }
        return history[...index]
    }
}

extension EnsembleJournal {
    /// Parses a journal. Returns nil if the bytes are not a journal.
    init?(_ bytes: [UInt8]) {
        let parts = String(decoding: bytes, as: UTF8.self).split(separator: "\n\n")
        let lists = parts.dropFirst().compactMap {
            try? EnsembleConfiguration(received: ByteString(String($0)))
        }
        guard parts.count > 2, lists.count == parts.count - 1 else { return nil }
        self.init(command: String(parts[0]), history: lists)
    }

    static func read(_ zk: ZooKeeper) async throws(ClientError) -> EnsembleJournal? {
        do {
            return EnsembleJournal(try await zk.getData(path).data)
        } catch {
            guard error.refusal == .noNode || error.refusal == .noAuth else { throw error }
            return nil
        }
    }

    /// - Returns: false if the ACL of `/zookeeper/config` allows reconfiguring, but not creating
    ///   children.
    func write(_ zk: ZooKeeper) async throws(ClientError) -> Bool {
        try await zk.putBelowMembers(Self.path, bytes)
    }

    /// Deletes this journal, unless another command has replaced it.
    func withdraw(_ zk: ZooKeeper) async throws(ClientError) {
        if try await Self.read(zk)?.bytes == bytes { try await Self.delete(zk) }
    }

    static func delete(_ zk: ZooKeeper) async throws(ClientError) {
        try await zk.removeBelowMembers(path)
    }
}

extension ZooKeeper {
    /// Creates or replaces a child of `/zookeeper/config`, with the same ACL as that node.
    ///
    /// - Returns: false if this client may not write it.
    func putBelowMembers(_ path: Path, _ bytes: [UInt8]) async throws(ClientError) -> Bool {
        do throws(ClientError) {
            // A masked entry may be this login's own, and its copy would match nobody.
            let acl = try await getACL("/zookeeper/config").acl
            let needsOwnEntry =
                acl.contains(where: \.isMasked) && !configuration.credentials.isEmpty
            let usable = acl.filter { !$0.isMasked } + (needsOwnEntry ? ACL.creatorOnly : [])
            try await put(path, bytes, acl: usable)
            return true
        } catch {
            guard error.refusal == .noAuth else { throw error }
            return false
        }
    }

    private func put(_ path: Path, _ bytes: [UInt8], acl: [ACL]) async throws(ClientError) {
        do {
            try await create(path, bytes, acl: acl)
            return
        } catch {
            guard error.refusal == .nodeExists else { throw error }
        }
        do {
            try await setData(path, bytes)
        } catch {
            // Recreate the node if it is not writable: its ACL may predate a password change, or
            // name another login.
            guard error.refusal == .noAuth else { throw error }
            try await delete(path)
            try await create(path, bytes, acl: acl)
        }
    }

    func removeBelowMembers(_ path: Path) async throws(ClientError) {
        do {
            try await delete(path)
        } catch {
            guard error.refusal == .noNode || error.refusal == .noAuth else { throw error }
        }
    }
}
