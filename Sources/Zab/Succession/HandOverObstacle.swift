package import AviaryWire

/// Why a leader does not yet hand over to a voter with a higher priority.
package enum HandOverObstacle: Hashable, Sendable {
    /// The successor, or a voter without which there is none to spare, is down, behind or stopping.
    case notInSync(ServerID)
    case slowDisk(ServerID)
    case unwritableDisk(ServerID)
    /// The successor does not hear from all other followers, or has no weight.
    case notElectable(ServerID)
    /// The successor has been fit for less than `priorityDelay`.
    case unproven(ServerID)
    case wouldDisconnect
    /// After a transfer, or failed handovers.
    case paused(milliseconds: Int64)
}
