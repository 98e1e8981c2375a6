import AviaryWire
import Zab

extension HandOverObstacle {
    var explanation: String {
        switch self {
        case .notInSync(let server):
            "server \(server) is down, behind or stopping, or has another leaderPriority"
        case .slowDisk(let server): "the disk of server \(server) is too slow for an election"
        case .unwritableDisk(let server): "server \(server) cannot write its directories"
        case .notElectable(let server):
            "server \(server) does not hear from all other followers, or has no weight"
        case .unproven(let server): "server \(server) has not been fit for long enough yet"
        case .wouldDisconnect:
            "the members are changing, or one of them would disconnect its clients in an election"
        case .paused(let milliseconds):
            "it is suspended for \((milliseconds + 999) / 1000) s, after a transfer or a recent handover"
        }
    }
}
