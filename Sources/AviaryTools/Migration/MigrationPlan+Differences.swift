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
                    + "from other machines: --set admin.serverAddress=0.0.0.0")
        }
        if settings.keys.contains(where: { Self.namesFile($0) && $0 != "dynamicConfigFile" }) {
            report.add(
                .differs, "keys and passwords",
                "Aviary reads copies, so point jobs that renew them at the new directory")
        }
    }

    /// Loads the data as a start would.
    mutating func checkData(of configuration: ServerConfiguration, live: ServerFacts?) {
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
        } catch {
            // A saved command line may be from another machine.
            if live != nil || error.finding.contains(Errno.permissionDenied.description) {
                return report.add(
                    .errors, "the data",
                    "\(error.finding); check that zoo.cfg names Apache's directories and that you may read them, or run: aviary data verify \(configuration.dataArguments)"
                )
            }
            report.add(
                .differs, "memory limit",
                "\(allowed), but this one could NOT be read (\(error.finding)); run aviary data verify before the swap"
            )
        }
    }
}
