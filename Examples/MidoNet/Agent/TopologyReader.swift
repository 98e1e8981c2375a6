import AviaryClient
import AviaryRecipes
import MidoNetStorage

/// Follows the stored data behind a tag, for an agent or a trace.
struct TopologyReader: Sendable {
    /// The value of a tag whose object does not exist.
    struct Missing {}

    /// The value of a tag whose node's ACL excludes this agent.
    struct Denied {}

    let zk: ZooKeeper
    let store: ObjectStore
    let root: Path
    let host: Host.ID
    let askARP: @Sendable (_ address: String, Device) async -> Void
    /// Receives each new value. For an entry of a table it is nil: the table has the value.
    let changed: @Sendable (Tag, (any Sendable)?) async -> Void

    /// Returns when the object is missing or damaged.
    func follow(_ tag: Tag) async throws {
        while true {
            do {
                return try await read(tag)
            } catch is ObjectStoreError, RecipeError.unreadable {
                return
            } catch let error as ClientError where error.refusal == .noAuth {
                await changed(tag, Denied())
            }
            // A new ACL causes no event.
            try await Task.sleep(for: .seconds(5))
        }
    }

    private func read(_ tag: Tag) async throws {
        let state = OwnedState(zk, at: root.store("state"), namespace: ClusterView.namespace)
        switch tag {
        case .port(let id): try await relay(tag, store.updates(of: Port.self, id)) { $0 }
        case .router(let id): try await relay(tag, store.updates(of: Router.self, id)) { $0 }
        case .rule(let id): try await relay(tag, store.updates(of: NATRule.self, id)) { $0 }
        case .staticRoute(let id):
            try await relay(tag, store.updates(of: StaticRoute.self, id)) { $0 }
        case .pool(let id): try await relay(tag, store.updates(of: Pool.self, id)) { $0 }
        case .firewall(let id): try await readFirewall(of: id)
        case .owner(let address, let network):
            let id = Reservation.id(of: address, in: network)
            try await relay(tag, store.updates(of: Reservation.self, id), \.owner)
        case .tunnel(let id):
            try await relay(tag, store.updates(of: Host.self, id), \.tunnelAddress)
        case .allTunnels:
            try await relay(tag, store.updates(ofAll: Host.self)) { Set($0.map(\.tunnelAddress)) }
        case .network(let id):
            try await relay(tag, store.updates(of: Network.self, id)) { network in
                // A new port does not invalidate the flows of the others.
                var network = network
                network.ports = []
                return network
            }
        case .isActive(let id):
            try await relay(tag, state.activity(of: id, in: store)) { !$0.values.isEmpty }
        case .health(let id):
            try await relay(tag, state.updates(.status, of: "PoolMember", id)) {
                $0.values.first ?? ""
            }
        case .vtepTunnels:
            try await relay(tag, store.updates(ofAll: VTEPTunnel.self)) { tunnels in
                tunnels.filter { $0.rivals(among: tunnels).isEmpty }
            }
        case .hasRealVTEP(let id):
            try await relay(tag, store.updates(ofAll: VTEPTunnel.self)) { tunnels in
                tunnels.contains { $0.network == id }
            }
        case .reservedAddresses(let id): try await readReservedAddresses(on: id)
        default: try await readTable(tag)
        }
    }

    /// Goes by the nodes' names, so that the address of an unreadable port does not count as free.
    private func readReservedAddresses(on network: Network.ID) async throws {
        let folder = store.root / Reservation.typeName
        let suffix = Reservation.id(of: "", in: network)
        try await TreeCache.withCache(zk, of: folder, extent: .children) { cache in
            try await relay(.reservedAddresses(network), cache.updates) { _ in
                let paths = cache.children(of: folder).map(\.path) + cache.unreadable
                let ids = paths.map(\.lastComponent).filter { $0.hasSuffix(suffix) }
                return Set(ids.map { String($0.dropLast(suffix.count)) })
            }
        }
    }

    /// A port without a firewall has no rules. A damaged firewall is missing, so it lets nothing pass.
    private func readFirewall(of port: Port.ID) async throws {
        let path = store.root / Firewall.typeName / port
        try await relay(.firewall(port), ConfigurationNode(zk, at: path, codec: .bytes).updates) {
            do {
                return try $0.map { try Codec<Firewall>.json.decode($0.value) }
                    ?? Firewall(id: port)
            } catch {
                throw RecipeError.unreadable(path, "\(error)")
            }
        }
    }

    private func readTable(_ tag: Tag) async throws {
        switch tag {
        case .macTable(let id):
            try await Bridge.withBridge(zk, root: root, id) { bridge in
                try await relay(tag, table: bridge, bridge.changes) { .mac($0.key, id) }
            }
        case .arpTable(let device):
            let ask: @Sendable (String) async -> Void = { await askARP($0, device) }
            // A machine that is still starting misses the first request.
            try await ARPBroker.withBroker(
                zk, root: root, device: device, period: .seconds(1), ask: ask
            ) { broker in
                try await relay(tag, table: broker, broker.changes) {
                    $0.old?.mac == $0.new?.mac ? nil : .arp($0.key, device)
                }
            }
        case .routes(let id):
            try await RoutingTable.withTable(zk, host: host, root: root, router: id) { table in
                for try await _ in table.changes { await changed(tag, table) }
            }
        case .natBlocks(let router, let address):
            try await zk.withRetries(.includingLostLocks) {
                try await PortLeaser.withLeaser(
                    zk, host: host, root: root, router: router, address: address
                ) {
                    await changed(tag, $0)
                    try await untilCancelled()
                }
            }
        default: preconditionFailure("\(tag) is read with its table")
        }
    }

    private func relay<Update, Value: Equatable & Sendable>(
        _ tag: Tag, _ updates: Updates<Update>, _ convert: (Update) throws -> Value
    ) async throws {
        var last: Value?
        for try await update in updates {
            let value = try convert(update)
            if value != last { await changed(tag, value) }
            last = value
        }
    }

    private func relay<Change>(
        _ tag: Tag, table: some Sendable, _ updates: Updates<[Change]>, entry: (Change) -> Tag?
    ) async throws {
        var isLoaded = false
        for try await changes in updates {
            if isLoaded {
                for entry in changes.compactMap(entry) { await changed(entry, nil) }
            } else {
                await changed(tag, table)
            }
            isLoaded = true
        }
    }
}
