import AviaryStorage
import AviarySystem

/// Files that only an ensemble's member needs.
struct MemberFiles: ~Copyable, Sendable {
    var state: MemberState
    /// The directory that `state` describes.
    var directory: PosixFiles
    /// The copy of the membership beside the `zoo.cfg`, where Apache's server and earlier Aviary releases read it.
    /// Nil if the members cannot change, or there is no `zoo.cfg`.
    var mirror: MembershipFiles?
    let catchUp: CatchUpReader

    /// Lets `body` use several properties at once, which optional chaining does not.
    mutating func modify(_ body: (inout Self) throws(StorageError) -> Void) throws(StorageError) {
        try body(&self)
    }
}
