import AviaryCore
import AviaryServer
import AviaryWire
import NIOCore
import Zab

/// Members and their roles.
extension AdminCommands {
    var leader: Answer {
        let (own, leader, ensemble) = monitor.read { core in
            (core.ownID, core.leaderID, core.ensemble)
        }
        guard let ensemble, let leader else { return .error("server is not initialized") }
        let address = ensemble.member(leader)?.addresses.first?.host ?? ""
        return .members([
            ("is_leader", .bool(own == leader)), ("leader_id", .integer(leader.rawValue)),
            ("leader_ip", .string(address)),
        ])
    }

    var observers: Answer {
        let observers = monitor.read { $0.learners }.filter(\.isObserver)
        if observers.isEmpty {
            return .members([("synced_observers", .number(0)), ("observers", .array([]))])
        }
        return .later { [monitor] loop in
            monitor.learnerTraffic(on: loop).map { traffic in
                let entries = observers.compactMap { observer in
                    traffic.first { $0.learner == observer.server }.map { AdminJSON(observer, $0) }
                }
                return [
                    ("synced_observers", .number(observers.count)), ("observers", .array(entries)),
                ]
            }
        }
    }

    var votingView: Answer {
        let members = monitor.read { $0.ensemble }?.members ?? []
        let voters = members.filter { !$0.isObserver }.map { member in
            (
                "\(member.id)",
                AdminJSON.object([
                    ("server_addresses", .texts(member.addresses.map(\.quorumText))),
                    ("election_addresses", .texts(member.addresses.map(\.electionText))),
                    ("client_address", .string(member.clientText)),
                    ("learner_type", .string("participant")),
                ])
            )
        }
        return .members([("current_config", .object(voters))])
    }

    var zabState: Answer {
        let (own, role, ensemble, zxid) = monitor.read { core in
            (core.ownID, core.role, core.ensemble, core.tree.lastProcessedZxid)
        }
        guard let ensemble, let member = ensemble.member(own) else {
            return .members([("voting", .bool(false)), ("zabstate", .string(""))])
        }
        let state = role == .looking ? "election" : "broadcast"
        return .members([
            ("myid", .integer(own.rawValue)), ("is_leader", .bool(role == .leading)),
            ("quorum_address", .addresses(member.addresses.map { ($0.host, $0.quorumPort) })),
            ("election_address", .addresses(member.addresses.map { ($0.host, $0.electionPort) })),
            ("client_address", .string(member.clientText)), ("voting", .bool(!member.isObserver)),
            ("last_zxid", .string("\(zxid)")), ("zab_epoch", .number(zxid.epoch)),
            ("zab_counter", .number(zxid.counter)), ("zabstate", .string(state)),
        ])
    }
}

extension AdminJSON {
    /// Source: MultipleAddresses, ZooKeeper 3.9.5, whose getters become keys.
    fileprivate static func addresses(_ addresses: [(host: String, port: Int)]) -> AdminJSON {
        let all = addresses.map { HostText.text($0.host, ports: $0.port) }
        let first = AdminJSON.string(all.first ?? "")
        return .object([
            ("empty", .bool(all.isEmpty)), ("all_addresses", .texts(all)),
            ("wildcard_addresses", .texts(addresses.map { "0.0.0.0:\($0.port)" })),
            ("all_ports", .array(addresses.map { .number($0.port) })),
            ("all_host_strings", .texts(addresses.map(\.host))), ("reachable_address", first),
            ("all_reachable_addresses", .texts(all)),
            ("all_reachable_addresses_or_all", .texts(all)), ("reachable_or_one", first),
            ("one", first),
        ])
    }
}

extension EnsembleConfiguration.Member {
    fileprivate var clientText: String {
        clientAddress?.text ?? ""
    }
}

extension EnsembleConfiguration.QuorumAddress {
    fileprivate var quorumText: String { HostText.text(host, ports: quorumPort) }
}

extension AdminJSON {
    /// Source: LearnerHandler.getLearnerHandlerInfo, ZooKeeper 3.9.5.
    fileprivate init(_ observer: QuorumPeer.LearnerView, _ traffic: LearnerTraffic) {
        self = .object([
            ("remote_socket_address", .string("/\(traffic.remote)")),
            ("sid", .integer(observer.server.rawValue)), ("established", .integer(traffic.since)),
            ("queued_packets", .number(traffic.queued)),
            ("queued_packets_size", .number(traffic.queuedByteCount)),
            ("packets_received", .number(traffic.received)),
            ("packets_sent", .number(traffic.sent)), ("requests", .number(traffic.requests)),
            ("last_zxid", .integer(observer.acknowledged.rawValue)),
        ])
    }
}
