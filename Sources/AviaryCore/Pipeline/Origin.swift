import AviaryWire
import Zab

/// The sender of a request.
struct Origin {
    let session: SessionID
    let identities: [Identity]
    let xid: Int32
    /// The sender's connection; nil if a learner forwarded the request.
    let connection: ConnectionID?
    /// The link to the forwarding learner, if any.
    var link: LinkID?
}
