import AviaryRecipes

/// A real VTEP as agents see it. The API creates and deletes it with the VTEP, and the VTEP's controller
/// fills it in. It outlives that controller, so traffic does not depend on one.
package struct VTEPTunnel: StoredObject, Hashable {
    package static let typeName = "VtepTunnel"

    package let id: VTEP.ID
    package let network: Network.ID
    package let vni: Int
    /// The switch's end of the tunnel; nil until a controller has programmed the switch.
    package var address: String?
    /// The MAC addresses that the switch has learned on its own ports.
    package var macs: Set<String> = []
    /// Why the controller cannot bring the switch up to date.
    package var failure: String?
    /// The fencing token of the controller that has filled this in; nil until its first attempt ends.
    package var controllerToken: Int64?

    /// Nil for a simulated switch.
    ///
    /// - Throws: ``TopologyError`` if the binding is invalid.
    init?(of vtep: VTEP) throws {
        guard let binding = vtep.binding else { return nil }
        guard let network = vtep.network, vtep.zone != nil, !binding.physicalPort.isEmpty else {
            throw TopologyError("a real switch needs a zone, a network and the name of its port")
        }
        let vnis = VTEP.Binding.validVNIs
        guard vnis.contains(binding.vni) else {
            throw TopologyError("a VNI is between \(vnis.lowerBound) and \(vnis.upperBound)")
        }

        id = vtep.id
        self.network = network
        vni = binding.vni
    }

    /// The other VTEPs with this tunnel address. Only the address identifies a switch, so agents use no
    /// VTEP that has a rival: its frames could come from, or go to, another tenant's switch.
    package func rivals(among tunnels: [VTEPTunnel]) -> [VTEP.ID] {
        tunnels.filter { $0.id != id && address != nil && $0.address == address }.map(\.id).sorted()
    }
}
