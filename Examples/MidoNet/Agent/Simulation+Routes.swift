import MidoNetStorage

/// A router's own networks come first, then the longest prefix among its static and learned routes.
extension Simulation {
    /// RFC 1918 and RFC 6598.
    private static let privateRanges = [
        "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10",
    ].compactMap { Subnet($0) }

    mutating func network(of address: String, on router: Router) throws(Obstacle) -> Network.ID? {
        for id in router.networks where !isDenied(.network(id)) {
            if try need(.network(id), Network.self).subnet.contains(address) { return id }
        }
        // A private address may be in an unreadable network, and must then not leave the cloud.
        guard Self.privateRanges.contains(where: { $0.contains(address) }) else { return nil }
        for id in router.networks where isDenied(.network(id)) { throw .missing(.network(id)) }
        return nil
    }

    /// Among equal prefixes, the first port that is up wins. If all are down, no shorter prefix is
    /// tried: traffic for a VPN would then leave unencrypted. For the same reason, a learned route never
    /// competes with a static route to an inside port.
    mutating func nextHop(to address: String, on router: Router) throws(Obstacle) -> Port.ID? {
        var hops: [(subnet: Subnet, port: Port.ID, source: Tag)] = []
        for id in router.routes ?? [] {
            let route: StaticRoute = try need(.staticRoute(id))
            if route.subnet.contains(address), let port = route.port {
                hops.append((route.subnet, port, .staticRoute(id)))
            }
        }
        let longestStatic = hops.map(\.subnet.length).max()
        let staysInside = hops.contains {
            $0.subnet.length == longestStatic && !router.uplinks.contains($0.port)
        }
        for id in router.uplinks where !staysInside && !isDenied(.port(id)) {
            let uplink: Port = try need(.port(id))
            for route in try need(.routes(router.id), RoutingTable.self).routes
            where route.port == uplink.uuid && route.destination.contains(address) {
                hops.append((route.destination, id, .routes(router.id)))
            }
        }
        let longest = hops.map(\.subnet.length).max()
        hops.removeAll { $0.subnet.length != longest }
        while hops.count > 1, try !need(.isActive(hops[0].port), Bool.self) { hops.removeFirst() }
        guard let hop = hops.first else { return nil }
        let verb = hop.source == .routes(router.id) ? "has learned" : "routes"
        note("router \(router.id) \(verb) \(hop.subnet) via \(hop.port)", hop.source)
        return hop.port
    }

    /// A port may send from the subnets of its routes, but never as another machine of the router.
    mutating func maySend(from address: String, at port: Port, _ router: Router?) throws(Obstacle)
        -> Bool
    {
        if address == port.address { return true }
        guard let router, let routes = port.routes, try network(of: address, on: router) == nil
        else { return false }
        for id in routes where try need(.staticRoute(id), StaticRoute.self).subnet.contains(address)
        { return true }
        return false
    }

    mutating func findUplinkTunnels(of router: Router) throws(Obstacle) {
        for id in router.uplinks where !isDenied(.port(id)) {
            guard let host = try need(.port(id), Port.self).host else { continue }
            findings.uplinkTunnels.insert(try need(.tunnel(host)))
        }
    }
}
