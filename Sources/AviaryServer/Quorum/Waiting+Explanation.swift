package import AviaryWire
package import Zab

extension QuorumPeer.Waiting {
    /// The voters that are missing, and would help to form a quorum if started.
    package var absent: [ServerID] {
        switch self {
        case .voters(let absent, _), .founding(let absent, _), .ensembleToJoin(let absent),
            .tornBatch(let absent):
            absent
        case .damaged, .conflict, .foreignLists: []
        }
    }

    /// Explains which voters a member waits for, why, and the remedy. Used by the log, `/readyz`
    /// and the doctor.
    package func explanation(at now: Instant) -> String {
        let command = "`aviary data recover-quorum`"
        switch self {
        case .voters(let absent, let recovering):
            return
                "waiting for \(absent.named), which may have the only copy of acknowledged writes: "
                + "\(recovering.named) cannot vote without a leader's data. Start the absent ones. If their "
                + "data is lost for good, accept the loss with `aviary data accept-loss`, or with \(command) "
                + "if a majority of the machines is gone"
        case .tornBatch(let voters):
            return
                "waiting for \(voters.named), which may have the writes that a power failure tore here. "
                + "The wait for a server that does not answer ends within 10 s"
        case .founding(let absent, let until?):
            let seconds = max(0, until.milliseconds - now.milliseconds + 999) / 1000
            return
                "no reachable voter has data; waiting for \(absent.named) before bootstrapping an ensemble. "
                + (seconds > 0
                    ? "In \(seconds) s a quorum is enough; foundingWait sets that time"
                    : "A quorum is enough")
        case .founding(let absent, nil):
            return
                "no reachable voter has data; waiting for \(absent.named), which may have data. Start the absent "
                + "ones: even a new ensemble needs all its voters once. To start a new one without them, set "
                + "foundWithAllVoters=false on all others until it serves"
        case .ensembleToJoin(let absent):
            return "no reachable voter has data, and joinOnly is set; waiting for a voter with data"
                + (absent.isEmpty ? "" : ", such as \(absent.named)")
        case .damaged(let damaged):
            return
                "the data of \(damaged.named) is corrupt, and may have the only copy of acknowledged writes, "
                + "so no leader can repair it. Check that the disks are mounted. Otherwise restore a backup, "
                + "or accept the loss with \(command) and its flag --salvage. If another member already "
                + "serves after that, stop the corrupt ones, and run `aviary data set-aside` on each"
        case .foreignLists(let voters):
            return
                "no quorum: the member list of \(voters.named) comes from a disk of another ensemble than "
                + "this member's; see \"A member that does not join\" in operate.md"
        case .conflict:
            return "no quorum, and the members' histories conflict; see this member's log"
        }
    }
}

extension [ServerID] {
    /// The ids as a phrase, such as "servers 1, 3".
    var named: String {
        (count == 1 ? "server " : "servers ") + map(\.description).joined(separator: ", ")
    }
}
