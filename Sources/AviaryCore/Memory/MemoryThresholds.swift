/// The parts of a memory limit at which a member acts, in bytes. Decision 0038 lists the steps.
package struct MemoryThresholds: Hashable, Sendable {
    let limit: Int

    package init(limit: Int) { self.limit = limit }

    /// Memory is short above this, not counting buffers, which get half of the last eighth.
    var short: Int { limit - limit / 8 }
    /// Memory is short above this, counting everything. The rest is for the program's code, page
    /// tables, and growth between two measurements.
    var full: Int { limit - limit / 16 }
    /// Connections are closed above this. None is admitted above `full`, so that a client which
    /// arrives does not push out another.
    var exhausted: Int { full + notable }

    /// How far a shortage may go before it affects existing sessions that take only their fair share.
    var tolerance: Int { limit / 32 }
    /// What clients may hold however full the tree is. Their buffers get as much again.
    var clientShare: Int { limit / 16 }
    /// The budget for the sockets' unsent output, and the measure of their `ReceiveBudget`.
    var socketShare: Int { limit / 16 }
    /// The most that is withheld from new sessions and buffers for the connections' sockets and their growth.
    /// It leaves the process itself more than three quarters of the limit.
    var growthMargin: Int { limit / 32 * 3 }
    /// The holes and connections that the tree's limit disregards. With more, a tree whose nodes fit
    /// none of the holes could reach the limit.
    var disregarded: Int { limit - short - tolerance }

    /// Less than this is not worth a remedy.
    var notable: Int { limit / 64 }
    /// The memory is measured again when it may have grown by this much. A smaller change is noise.
    package var step: Int { limit / 256 }

    /// Whether the periodic check of the heap returns free pages to the system, whatever that costs.
    /// Deleted nodes leave such pages, and they do not count as released by a client.
    package func callForTrim(of use: MemoryUse) -> Bool {
        use.total > limit / 4 * 3 && use.unexplained > limit / 8
    }
}
