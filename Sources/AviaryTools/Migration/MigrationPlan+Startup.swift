import AviaryCommandLine
import AviaryConfiguration
import AviaryStorage
import AviarySystem

/// Whether Aviary would start, and join, with the folder that the plan writes.
extension MigrationPlan {
    /// Runs the server's start-up check on a temporary copy of the folder.
    ///
    /// - Returns: nil after an error.
    mutating func validate(check: (inout ServerConfiguration) -> StartupFindings) throws
        -> ServerConfiguration?
    {
        let scratch = try MigratedFolder.makeScratchDirectory()
        defer { scratch.abandon(inner: nil) }
        let folder: MigratedFolder
        do {
            folder = try MigratedFolder(scratch.temporaryPath, for: self, profile: nil)
        } catch let error as StorageError {
            report.add(.errors, Self.subject, error.message)
            return nil
        }
        _ = try folder.write(overwrites: false)
        do throws(ConfigurationError) {
            var (configuration, warnings) = try parse(folder.settings)
            let findings = check(&configuration)
            for warning in warnings.filter({ $0.file == Self.subject }) + findings.warnings {
                report.add(.differs, warning.key, folder.namingSources(in: warning.message))
            }
            for failure in findings.failures {
                report.add(.errors, Self.subject, folder.namingSources(in: failure.message))
            }
            guard findings.failures.isEmpty else { return nil }
            add(EncryptionReview(configuration), of: folder)
            return configuration
        } catch {
            report.add(
                .errors, folder.namingSources(in: error.file),
                folder.namingSources(in: error.reason))
            return nil
        }
    }

    private mutating func add(_ review: EncryptionReview, of folder: MigratedFolder) {
        for problem in review.problems {
            let obstacle = review.obstacles.first { $0.text == problem }
            let advice =
                obstacle?.side == .members
                ? ". This member could not join; see \"Members' certificates\" in migrate.md" : ""
            report.add(
                obstacle == nil ? .differs : .errors, "certificates",
                folder.namingSources(in: problem) + advice)
        }
    }

    /// - Parameter isForService: whether the systemd service will run the folder.
    mutating func checkDirectories(of configuration: ServerConfiguration, isForService: Bool) {
        // A member needs no such guard: it repairs itself.
        if configuration.ensemble == nil { propose("requireData", "true") }
        for (key, former) in formerDirectories.sorted(by: <) {
            guard let new = settings[key] ?? settings["dataDir"], new != former else { continue }
            report.add(
                .differs, key, "after stopping Apache, move this data from \(former) to \(new)")
        }
        let owned = Self.dataKeys.compactMap { settings[$0] }
        for key in Self.dataKeys + ["java.security.krb5.conf"] {
            guard let path = settings[key],
                let obstacle = ServiceSandbox.obstacle(to: path, named: key, owning: owned)
            else { continue }
            report.add(
                isForService ? .errors : .differs, path,
                obstacle
                    + (isForService
                        ? ". If you do not use that service as packaged, pass --no-service" : ""))
        }
    }
}
