import AviaryWire
import Zab

/// The member list that a server had before an operator ran `data set-aside` or `restore` on its
/// data. It is stored in the file `former-members` next to `myid`, in the format of the
/// `membership` file. Even an empty file shows that the server once had data.
package struct FormerMembers: Sendable {
    package static let name = StateFile.formerMembers.name

    package let members: StoredMembership?

    package init(members: StoredMembership) {
        self.members = members
    }

    /// Nil if there is no such file.
    package init?<Files: FileSystem & ~Copyable>(in dataDir: borrowing Files) throws(StorageError) {
        guard try dataDir.contains(Self.name) else { return nil }
        members = try StoredMembership.load(from: dataDir, named: Self.name)
    }

    /// The member list to use instead of an outdated `zoo.cfg` of the same ensemble; nil if
    /// `zoo.cfg` is current, or belongs to another ensemble. The result has configuration version
    /// 0, like a list that an operator wrote, so any running ensemble's configuration overrides it.
    package func replacing(_ listed: StoredMembership, discarding discarded: String?)
        -> StoredMembership?
    {
        guard let members, members.committed.version.counter > 0,
            members.committed.version > listed.committed.version,
            listed.addresses.isSubset(of: members.addresses), !members.isDiscarded(by: discarded)
        else { return nil }
        var replacement = members
        replacement.update(committed: members.committed.versioned(.zero), proposed: nil)
        return replacement
    }
}
