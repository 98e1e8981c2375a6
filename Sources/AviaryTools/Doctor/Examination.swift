import AviaryClient
import AviaryDoctor
import AviaryWire
import Zab

/// Collects what the doctor goes by, from outside.
struct Examination: Sendable {
    private let hosts: [Host]
    private let pause: Duration
    private let visitor: ServerProbe

    /// - Throws: if a file for TLS cannot be used.
    init(hosts: [Host], pause: Duration, tls: ClientTLS?) throws(ClientError) {
        self.hosts = hosts
        self.pause = pause
        visitor = try ServerProbe(tls: tls)
    }

    func facts() async -> EnsembleFacts {
        let named = await visitor.visitAll(hosts)
        let configuration = named.lazy.compactMap(\.configuration).first
        let targets = targets(named, configuration)
        let before = await named + visitor.visitAll(targets[named.count...].map(\.host))
        let start = ContinuousClock.now
        try? await Task.sleep(for: pause)
        let now = await visitor.visitAll(targets.map(\.host))
        let elapsed = (ContinuousClock.now - start) / .seconds(1)

        let members = zip(targets, zip(before, now)).map { target, visits in
            var member = MemberFacts(
                "\(target.host)", reach: visits.1.reach, before: visits.0.look, now: visits.1.look)
            member.listedAs = target.id
            member.clockOffset = visits.1.clockOffset ?? visits.0.clockOffset
            member.isAdminOpen = visits.1.isAdminOpen
            member.certificateDaysLeft = visits.1.certificateDaysLeft
            return member
        }
        var facts = EnsembleFacts(members: members, seconds: elapsed)
        facts.configuration = configuration
        facts.rootACL = (named + now).lazy.compactMap(\.rootACL).first
        // The first one may have waited for a server that was still warming up.
        facts.sessionMilliseconds = (before + now).compactMap(\.sessionMilliseconds).min()
        facts.wrongNames = HostAddresses.wrong(in: configuration)
        return facts
    }

    // MARK: Whom to look at

    private struct Target: Sendable {
        let host: Host
        var id: ServerID?
    }

    /// Those that were named, and those that the ensemble names besides.
    private func targets(_ named: [Visit], _ configuration: EnsembleConfiguration?) -> [Target] {
        var targets = hosts.map { Target(host: $0) }
        let seen = Set(named.compactMap { $0.look.setting("serverId") }.map(Int64.init))
        for member in configuration?.members ?? [] {
            guard let host = Self.host(of: member) else {
                // Its host alone says which one it is, unless others are there too.
                let same = targets.indices.filter { index in
                    member.addresses.contains { $0.isOn(targets[index].host) }
                }
                let sharing = configuration?.members.count { other in
                    other.addresses.contains { one in same.contains { one.isOn(targets[$0].host) } }
                }
                if same.count == 1, sharing == 1 { targets[same[0]].id = member.id }
                continue
            }
            if let index = targets.firstIndex(where: { $0.host.isSame(as: host) }) {
                targets[index].id = member.id
            } else if !seen.contains(member.id.rawValue), !visitor.isEncrypted {
                // The ports of the list are those without TLS. A member may have been named by an address of
                // which the list does not know, such as a container's port on its machine.
                targets.append(Target(host: host, id: member.id))
            }
        }
        return targets
    }

    /// Where its clients connect, if the list says so.
    private static func host(of member: EnsembleConfiguration.Member) -> Host? {
        guard let client = member.clientAddress, let first = member.addresses.first else {
            return nil
        }
        let isEverywhere = HostText.isWildcard(canonical: client.host)
        return Host(name: isEverywhere ? first.host : client.host, port: client.port)
    }
}

extension EnsembleConfiguration.QuorumAddress {
    fileprivate func isOn(_ target: Host) -> Bool { host == HostText.canonical(target.name) }
}

extension Host {
    /// Names and addresses of one server are not known to be the same; this is only so that it is not asked twice.
    fileprivate func isSame(as other: Host) -> Bool {
        port == other.port
            && (name == other.name || HostText.canonical(name) == HostText.canonical(other.name)
                || HostAddresses.texts(of: name).map(Set.init)
                    == HostAddresses.texts(of: other.name).map(Set.init))
    }
}
