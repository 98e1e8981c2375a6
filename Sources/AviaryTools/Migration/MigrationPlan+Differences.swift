import AviaryBulkTools
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// Where Aviary's defaults differ from Apache's for this site.
extension MigrationPlan {
    mutating func noteDifferences(of configuration: ServerConfiguration) {
        if configuration.ensemble != nil {
            let apache = configuration.quorum.syncLimit * configuration.core.tickTimeMilliseconds
            report.add(
                .differs, "failure detection",
                "a silent leader is replaced after \(min(apache, configuration.quorum.leaderTimeout)) ms (leaderTimeout), "
                    + "and in Apache after \(apache) ms")
        }
        if configuration.autopurgeIntervalMilliseconds > 0 {
            let before =
                settings["autopurge.purgeInterval"] == nil
                ? "Apache deletes none. To keep them: --set autopurge.purgeInterval=0"
                : "Apache does so only at its interval"
            report.add(
                .differs, "purging",
                "after each snapshot, all but the newest \(configuration.autopurgeSnapRetainCount) and their logs are deleted; \(before)"
            )
        }
        if configuration.admin.isEnabled, configuration.admin.address == nil {
            report.add(
                .differs, "admin port",
                "\(configuration.admin.port ?? AdminConfiguration.defaultPort) is open on loopback only. For monitoring "
                    + "from other machines: --set admin.serverAddress=0.0.0.0, which also closes its nodes to all but administrators"
            )
        }
        if settings.keys.contains(where: { Self.namesFile($0) && $0 != "dynamicConfigFile" }) {
            report.add(
                .differs, "keys and passwords",
                "Aviary reads copies, so point jobs that renew them at the new directory")
        }
    }

    /// - Parameter release: nil if it is unknown.
    mutating func noteDifferences(from release: ApacheRelease?) {
        if release?.checksACLForExists == true { return }
        report.add(
            .differs, "exists",
            "needs READ on the node, as in Apache since 3.8.4 and 3.9.2. Clients that check each parent, such as "
                + "Curator's creatingParentsIfNeeded, get NoAuth below a node that they may not read; grant them READ there first"
        )
    }

    /// Apache's admin port has no console, so a site may have opened it to hosts that are not clients.
    ///
    /// - Parameter rootACL: nil if it is unknown.
    mutating func closeAdminPort(of configuration: ServerConfiguration, rootACL: [ACL]?) {
        guard configuration.admin.isOpenToOtherHosts else { return }
        let (key, closed) = (
            AdminConfiguration.NodeAccess.key, AdminConfiguration.NodeAccess.closed.rawValue
        )
        propose(key, closed)
        report.add(
            .differs, "admin port",
            settings[key]?.lowercased() == closed
                ? "is open to other hosts, so its console shows nodes only to administrators (\(key)=\(closed))"
                : "has a console, which may show nodes to other hosts; to prevent that: --set \(key)=\(closed)"
        )
        guard settings[Self.administratorsKey] == nil else { return }
        let detail: String
        if let rootACL, Self.namesOwner(rootACL) {
            detail =
                "is not set, so the owners of / keep their access to the admin port"
                + (configuration.isAdminPortClaimable(rootACL: rootACL)
                    ? ", and OTHER CLIENTS CAN MAKE THEMSELVES OWNERS" : "")
        } else {
            settings[Self.administratorsKey] = ""
            detail =
                "is empty, since the ACL of / \(rootACL == nil ? "could not be read" : "names no owner"), "
                + "so only superusers can take snapshots on the admin port"
        }
        report.add(
            .differs, Self.administratorsKey,
            "\(detail); to name them: --set administrators=IDENTITY")
    }

    private static func namesOwner(_ acl: [ACL]) -> Bool {
        Dictionary(grouping: acl, by: \.identity).contains { identity, entries in
            identity.isAuthenticated && Permissions(entries.map(\.permissions)).isSuperset(of: .all)
        }
    }

    /// Loads the data as a start would.
    ///
    /// - Returns: the ACL of `/`; nil if the data cannot be read.
    mutating func checkData(of configuration: ServerConfiguration, live: ServerFacts?) -> [ACL]? {
        let progress = Progress()
        defer { progress.finish() }
        let limit = configuration.core.effectiveBudget.treeBytes ?? .max
        let allowed = "a tree of \(limit >> 20) MiB is allowed"
        do throws(StorageError) {
            var settings = Recovery.Settings.tools
            settings.trustsEmpty = configuration.snapshotTrustEmpty
            var recovery = Recovery(settings)
            let tree = try recovery.dryRun(
                snapshots: Place.open(configuration.snapshotDirectory, progress),
                logs: Place.open(configuration.logDirectory, progress))
            if let live, live.isStandalone, tree.lastProcessedZxid.rawValue < live.zxid {
                report.add(
                    .errors, "the data",
                    "\(configuration.dataDir) is behind the running server; have dataDir or dataLogDir changed since it started?"
                )
            }
            let isFull = tree.memoryBytes > limit && configuration.core.refusesGrowthWhenFull
            report.add(
                isFull ? .errors : .differs, "memory limit",
                "these \(tree.nodeCount) nodes take \((tree.memoryBytes >> 20) + 1) MiB, and \(allowed) (memoryLimit); "
                    + "beyond that, writes that grow it are refused")
            return tree.acl(of: .root)
        } catch {
            // A saved command line may be from another machine.
            if live != nil || error.isDenied {
                report.add(
                    .errors, "the data",
                    "\(error.finding); check that zoo.cfg names Apache's directories and that you may read them, or run: aviary data verify \(configuration.dataArguments)"
                )
                return nil
            }
            report.add(
                .differs, "memory limit",
                "\(allowed), but this one could NOT be read (\(error.finding)); run aviary data verify before the swap"
            )
            return nil
        }
    }
}
