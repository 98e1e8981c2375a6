import AviaryCommandLine
import AviaryDoctor
import AviaryText
import AviaryWire
import Zab

/// The output of `aviary ensemble status`.
extension EnsembleView {
    static let splitAdvice = "clients see different trees. \(splitRemedy)"

    func print(to output: Output) {
        var table = TextTable([
            ("ID", .right), ("ROLE", .left), ("STATE", .left), ("ZXID", .left), ("PEERS", .left),
            ("CLIENTS", .left),
        ])
        for member in configuration.members {
            let status = self[member.id]
            table.add([
                "\(member.id)", member.isObserver ? "observer" : "voter", status.text,
                status.zxid.map(\.description) ?? "-", member.peersText, member.clientsColumn,
            ])
        }
        for line in table.lines(emphasize: output.bold) { output.line(line) }
        for id in configuration.ids {
            if self[id].isAssumed, let server = self[id].server {
                output.line("server \(id): assumed to be \(server), which is a guessed port")
            }
            if let waiting = self[id].waiting { output.line("server \(id): \(waiting)") }
            if let reason = self[id].priorityObstacle {
                output.line("leaderPriority is waiting: \(reason)")
            }
            if let problem = self[id].diskProblem {
                output.line(output.bad("server \(id) \(problem)"))
            }
        }
        let learners = configuration.ids.filter { $0 != leader && self[$0].state == .inSync }
        if !learners.isEmpty,
            configuration.ids.contains(where: { self[$0].roundTripMilliseconds != nil })
        {
            let times = learners.map { id in
                "server \(id) " + (self[id].roundTripMilliseconds.map { "\($0) ms" } ?? "unknown")
            }
            output.line("round trips: \(times.joined(separator: ", "))")
        }
        let voters = configuration.voters
        let unknown = voters.filter { self[$0].state == .unknown }
        if let split {
            output.line(output.bad("\(split): \(Self.splitAdvice)"))
        } else if !unknown.isEmpty {
            output.line(
                "\(voters.count) voters; the state of server \(unknown.listed) is unknown: name "
                    + "each member's client address in --server")
        } else if spareVoters > 0, hasUnwritableVoter {
            output.line(
                output.bad(
                    "\(voters.count) voters; restart none until their directories are writable"))
        } else {
            let failures =
                spareVoters < 0
                ? "quorum is lost" : "\(spareVoters > 0 ? "\(spareVoters)" : "no") more may fail"
            output.line("\(Words.count(voters.count, "voter")); \(failures)")
        }
    }

    var json: JSONObject {
        [
            "version": "\(configuration.version)", "voters": configuration.voters.count,
            "mayFail": mayFail, "split": split != nil,
            "members": configuration.members.map { json(of: $0) },
        ]
    }

    private func json(of member: EnsembleConfiguration.Member) -> JSONObject {
        let status = self[member.id]
        let mode = status.mode?.rawValue ?? (status.state == .looking ? "looking" : "unknown")
        return [
            "id": member.id, "role": member.isObserver ? "observer" : "participant",
            "voter": !member.isObserver, "state": status.state.rawValue, "mode": mode,
            "zxid": status.zxid?.description, "waiting": status.waiting,
            "assumedAddress": status.isAssumed ? status.server : nil,
            "diskProblem": status.diskProblem, "priorityWaiting": status.priorityObstacle,
            "roundTripMilliseconds": status.roundTripMilliseconds,
            "line": "\(member.id)=\(member.text)".replacing(":participant", with: ""),
            "peers": member.peersText, "clients": member.clientsText,
            "clientAddress": member.clientAddress?.text ?? JSONObject.null,
            "secureClientAddress": member.secureClientAddress?.text ?? JSONObject.null,
        ]
    }
}

extension EnsembleView.Status {
    fileprivate var text: String {
        switch state {
        case .inSync, .looking: mode?.rawValue ?? "looking"
        case .otherLeader: mode == .leader ? "second leader" : "other leader"
        case .logNotWritable: "log not writable"
        case .down: "no answer"
        case .unknown: "unknown"
        }
    }
}

extension EnsembleConfiguration.Member {
    var peersText: String {
        addresses.map { HostText.text($0.host, ports: $0.quorumPort, $0.electionPort) }
            .joined(separator: "|")
    }

    fileprivate var clientsText: String { clientAddress?.text ?? "-" }

    fileprivate var clientsColumn: String {
        guard let secure = secureClientAddress?.text else { return clientsText }
        return (clientAddress.map { "\($0.text), " } ?? "") + "\(secure) (TLS)"
    }
}
