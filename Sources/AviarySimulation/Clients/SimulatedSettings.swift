import AviaryCore
import AviaryWire

/// Stands in for the parser of `zoo.cfg`: any data of a client means some settings, or is invalid.
struct SimulatedSettings: SettingsSource {
    let file: ServerSettings

    func settings(with node: [UInt8]) -> LiveSettings {
        var live = LiveSettings(file)
        live.privileges.administrators = [Identity(scheme: "ip", id: "127.0.0.1")]
        live.origins = String(decoding: node, as: UTF8.self)
        if node.count % 5 == 1 { live.skipped = ["invalid"] }

        // These have no limits, so they change no reply. They do change the ids of the file's tenants.
        let added = (0..<node.count % 3).map {
            Tenant(name: "n\($0)", scope: .subtree(ByteString("n\($0)")))
        }
        live.tenants.insert(contentsOf: added, at: 0)
        if node.count % 2 == 1 {
            let everybody = Identity(scheme: "world", id: "anyone")
            live.tenants.append(Tenant(name: "rest", scope: .identity(everybody)))
        }
        return live
    }
}

extension SimulatedClient {
    func makeSettingsRequest() -> ClientOperation.Request {
        switch random.below(8) {
        case 0, 1: .create(ReservedPath.settings, data: data(), .persistent)
        case 2: .delete(ReservedPath.settings)
        case 3: .multi(ReservedPath.settings, path(), data: data())
        case 4, 5: .setData(ReservedPath.settings, data: data())
        default: .getData(ReservedPath.settings, watch: false)
        }
    }
}

extension Simulator {
    /// Clients check that a member's node is the committed one, and this that the member enforces it.
    func checkSettings(of server: LiveServer) {
        guard server.core.isTreeLoaded else { return }
        let node = server.core.tree.find(ReservedPath.settings).flatMap {
            server.core.tree.data(of: $0)
        }
        let member = members[server.member]
        let expected = SimulatedSettings(file: member.settings).settings(with: node ?? [])

        if !expected.skipped.isEmpty {
            fail(.settingsAreTheNode, "\(member.id) has applied an invalid value")
        }
        let tenants = server.core.tenantUsage.map(\.tenant)
        if server.core.liveSettings.origins != expected.origins || tenants != expected.tenants {
            fail(.settingsAreTheNode, "\(member.id) enforces other settings than its node has")
        }
    }
}
