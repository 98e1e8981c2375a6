/// When a member with an empty disk may vote, resolved from the five settings that affect it.
package struct BootstrapPolicy: Hashable, Sendable {
    /// The settings, under the names that operators know.
    package struct Settings: Hashable, Sendable {
        package var joinOnly = false
        /// Nil unless it is set; see `waitsForAllVoters`.
        package var foundWithAllVoters: Bool?
        /// In milliseconds; nil for the default.
        package var foundingWait: Int64?
        /// `db.autocreate`.
        package var databaseAutocreate = true
        package var hasInitializeFile = false

        package init() {}

        /// A site that has set only a time to wait expects a quorum to go on after it.
        package var waitsForAllVoters: Bool { foundWithAllVoters ?? (foundingWait == nil) }
    }

    /// What a member concludes from finding no data.
    package enum EmptyDisk: Hashable, Sendable {
        /// The operator has declared that it never had data, so it is complete.
        case new
        /// It may have lost its data, so it is recovering.
        case unknown
        /// It is recovering, and casts no vote until it has a leader's data.
        case lost
    }

    /// The voters with which this member bootstraps an ensemble, if none of them has data.
    package enum Partners: Hashable, Sendable {
        case nobody
        case allVoters
        /// All voters, or a quorum after a wait; nil for the default wait.
        case quorum(afterMilliseconds: Int64?)
    }

    package let emptyDisk: EmptyDisk
    package let partners: Partners

    package init(emptyDisk: EmptyDisk = .unknown, partners: Partners = .allVoters) {
        self.emptyDisk = emptyDisk
        self.partners = partners
    }

    package init(_ settings: Settings) {
        emptyDisk =
            settings.hasInitializeFile ? .new : settings.databaseAutocreate ? .unknown : .lost
        partners =
            if settings.joinOnly {
                .nobody
            } else if settings.waitsForAllVoters {
                .allVoters
            } else {
                .quorum(afterMilliseconds: settings.foundingWait)
            }
    }
}
