import MidoNetStorage

/// The port at which flows and connections know all machines behind a network's real VTEPs. It is not
/// stored, and every agent can send from it and deliver to it.
enum VTEPPort {
    /// No stored port has a plus in its name, and no flow-state store uses it as a separator.
    private static let prefix = "vteps+"

    static func id(on network: Network.ID) -> Port.ID { prefix + network }

    /// Nil for any other port.
    static func network(of port: Port.ID) -> Network.ID? {
        port.hasPrefix(prefix) ? String(port.dropFirst(prefix.count)) : nil
    }
}

extension Port {
    /// The owner of an address may be a load balancer, and an unrelated port may have the same name.
    func has(_ address: String, on network: Network.ID) -> Bool {
        self.address == address && self.network == network
    }
}
