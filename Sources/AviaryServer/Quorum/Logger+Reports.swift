import AviaryWire
import Logging
import Zab

/// Logs the quorum peer's reports, each with the server concerned, the cause and the remedy.
extension Logger {
    /// Names a member whose messages fail with `WireError.outdatedMember`.
    func refuseOutdated(_ server: ServerID) {
        error(
            "refusing a member that runs an outdated release of Aviary; roll to 1.1.0 first",
            metadata: ["peer": "\(server)"])
    }

    /// - Parameter dataArguments: this server's data directories as command-line arguments, for the
    ///   commands that the messages suggest.
    func log(_ report: QuorumPeer.Report, dataArguments: String) {
        switch report {
        case .steppedDown(let reason): log(reason, dataArguments: dataArguments)
        case .disconnectedLearner(let server, let link, let reason):
            var metadata: Metadata = ["link": "\(link)", "reason": "\(reason.words)"]
            if let server { metadata["peer"] = "\(server)" }
            log(
                level: reason == .replaced ? .info : .warning, "disconnecting a learner",
                metadata: metadata)
        case .conflict(let conflict):
            warning(
                """
                another server's history conflicts with this one's, so neither votes for the other. \
                If no leader is elected, see "A member that does not join" in operate.md
                """,
                metadata: conflict.metadata)
        case .excluded(let conflict): logExclusion(conflict, dataArguments: dataArguments)
        case .catchingUp(nil, let seconds):
            info("still catching up with the leader", metadata: ["seconds": "\(seconds)"])
        case .catchingUp(let learner?, let seconds):
            info(
                "a learner is still catching up",
                metadata: ["peer": "\(learner)", "seconds": "\(seconds)"])
        case .foundedWithout(let servers):
            warning(
                """
                bootstrapping an ensemble without having heard from all voters; if one of them has data, \
                it will refuse to join and log an error
                """,
                metadata: ["servers": "\(servers.text)"])
        case .writesMayBeLost(let last, let servers):
            error(
                """
                a quorum of the voters has missing or possibly incomplete data; continuing with the best \
                log that is left. If they were members before, any acknowledged writes after it are lost
                """,
                metadata: ["last": "\(last)", "servers": "\(servers.text)"])
        case .quorumLeftOut(let last, let servers):
            warning(
                """
                after an edit of the members, this election leaves out a quorum of the last leader's voters, \
                which are removed, down or empty; ending all sessions. Any writes that only they have \
                acknowledged are lost, so keep their disks
                """,
                metadata: ["last": "\(last)", "servers": "\(servers.text)"])
        case .handingOver(let servers):
            notice(
                "handing over to a voter with a higher priority",
                metadata: ["servers": "\(servers.text)"])
        case .prioritiesDiffer(let server):
            warning(
                "a follower has another leaderPriority; the lead stays here until all are equal",
                metadata: ["peer": "\(server)"])
        case .duplicateID(let server):
            error(
                """
                two running servers have the same id, and keep displacing each other; stop one of \
                them, and give it a myid of its own
                """,
                metadata: ["peer": "\(server)"])
        }
    }

    private func log(_ reason: QuorumPeer.StepDownReason, dataArguments: String) {
        switch reason {
        case .resigned: notice("\(reason.words)")
        case .committedMissing(let conflict):
            logExclusion(conflict, dataArguments: dataArguments)
        case .replaced(let leader), .reconfigured(let leader):
            notice("changing role after a reconfiguration", metadata: ["leader": "\(leader)"])
        default:
            let isHarmless = reason.isPlanned || reason == .lostRace
            log(
                level: isHarmless ? .notice : .warning, "starting a leader election",
                metadata: ["reason": "\(reason.words)"])
        }
    }

    private func logExclusion(_ conflict: QuorumPeer.Conflict, dataArguments: String) {
        error(
            """
            will not follow the leader, which lacks transactions that were committed, or may have \
            been; nothing here was changed. Either this server or the others were restored from a \
            backup, lost their disks, or belong to another ensemble. If the serving ensemble has the right \
            data, stop this server, run `aviary data set-aside \(dataArguments)`, \
            and start it again. Otherwise back up all members first, and see "A member that \
            does not join" in operate.md
            """, metadata: conflict.metadata)
    }
}

extension QuorumPeer.Conflict {
    fileprivate var metadata: Logger.Metadata {
        ["peer": "\(other)", "committed-here": "\(committed)", "last-there": "\(theirs)"]
    }
}

extension [ServerID] {
    var text: String { map(\.description).joined(separator: ",") }
}

extension QuorumPeer.StepDownReason {
    fileprivate var words: String {
        switch self {
        case .noQuorum: "no quorum of followers"
        case .notWanted: "too few voters are left to form a quorum"
        case .lostRace: "the result of the last one did not hold"
        case .zxidsUsedUp: "zxid rollover; the next leader begins a new epoch"
        case .resigned: "handing over the lead"
        case .handOverRequested: "an administrator has asked for another leader"
        case .diskStalled: "this server's disk is stalled or too slow; check the disk"
        case .digestMismatch:
            "digest mismatch: this server's tree differs from the quorum's, and will be replaced"
        case .voterAhead(let server, let epoch):
            "server \(server) has accepted epoch \(epoch), and can only follow in a later one"
        case .epochPassed(let epoch):
            "the leader's epoch is stale: this server has accepted epoch \(epoch); if this persists, the "
                + "others were restored, and `aviary data set-aside` lets this server take their data"
        case .leaderHandedOver: "the leader has handed over"
        case .leaderLost: "lost the connection to the leader"
        case .leaderSilent:
            "the leader timed out, or has dropped this server for lagging; see the leader's log"
        case .leaderStalled: "the leader makes no progress, and another voter is looking for one"
        case .unexpected(let what): "protocol error from the leader: \(what)"
        case .historyRefused: "the leader's history diverges, and it sent no snapshot"
        case .committedMissing: "the leader lacks committed transactions"
        case .replaced(let leader), .reconfigured(let leader):
            "after a reconfiguration server \(leader) leads"
        }
    }
}

extension QuorumPeer.DisconnectReason {
    fileprivate var words: String {
        switch self {
        case .unexpected(let what): "protocol error: \(what)"
        case .newerConfiguration(let version):
            "its configuration of the ensemble has the later version \(version.hexadecimal)"
        case .sessionMoved(let session):
            "it forwarded a stale request of session \(session), and will reconnect"
        case .sameNumber: "it has this server's id; give each server its own myid"
        case .replaced: "it reconnected"
        case .epochAhead(let epoch): "it has accepted the later epoch \(epoch)"
        case .shouldLead(let zxid): "its log goes up to \(zxid), further than this server's"
        case .otherHistory:
            "its data has committed transactions that this server lacks; see its own log for what to do"
        case .silent: "it timed out"
        case .slow(let zxid): "it has not acknowledged \(zxid) within syncLimit"
        case .logUnavailable(let zxid):
            "the log after \(zxid) cannot be read; it will get a snapshot"
        case .tooMany: "too many observers are synchronizing; it will retry"
        }
    }
}
