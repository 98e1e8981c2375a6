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
                    + "from other machines: --set admin.serverAddress=0.0.0.0"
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
        if release == nil {
            let missing = ApacheRelease(text: "3.10.0").stricterDefaults.filter {
                settings[$0.key] == nil
            }
            let options = missing.sorted(by: <).map { "--set \($0)=\($1)" }.joined(separator: " ")
            if !missing.isEmpty {
                report.add(
                    .differs, "defaults",
                    "if the server is ZooKeeper 3.10, keep its defaults with: \(options)")
            }
        }
        if release?.checksACLForExists == true { return }
        report.add(
            .differs, "exists",
            "needs READ on the node, as in Apache since 3.8.4 and 3.9.2. Clients that check each parent, such as "
                + "Curator's creatingParentsIfNeeded, get NoAuth below a node that they may not read; grant them READ there first"
        )
    }

    /// Apache takes the right to copy and replace the tree from the ACL of `/`. Its owners are only
    /// reported, because any client may have added itself there.
    ///
    /// - Parameter rootACL: nil if it is unknown.
    mutating func noteAdministrators(of configuration: ServerConfiguration, rootACL: [ACL]?) {
        guard configuration.admin.isEnabled else { return }
        let listed = configuration.privileges.administrators
        let anyUser = configuration.security.letAnySaslUserDoX.map {
            Identity(scheme: "sasl", id: ByteString($0))
        }
        let owners = Self.owners(in: rootACL ?? []).filter { $0 != anyUser && !listed.contains($0) }
        if owners.isEmpty, !listed.isEmpty { return }

        let entries = owners.isEmpty ? ["IDENTITY"] : (listed + owners).map(\.redactedSetting)
        var detail =
            "the ACL of / lets nobody take or restore snapshots on the admin port. If scripts do so as "
            + (owners.isEmpty
                ? "a user who is no superuser" : "an owner of /, whom you trust with all data")
            + ", add this line to the new zoo.cfg: administrators=\(entries.joined(separator: ";"))"
        if owners.contains(where: { $0.scheme == "digest" }) {
            detail += " (getAcl / shows each HASH)"
        }
        report.add(.differs, "administrators", detail)
    }

    /// The users to whom an ACL gives all permissions by name, in its order.
    private static func owners(in acl: [ACL]) -> [Identity] {
        var owners: [Identity] = []
        for user in acl.map(\.identity) where user.isAuthenticated && !owners.contains(user) {
            let granted = Permissions(acl.filter { $0.identity == user }.map(\.permissions))
            if granted.isSuperset(of: .all) { owners.append(user) }
        }
        return owners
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
