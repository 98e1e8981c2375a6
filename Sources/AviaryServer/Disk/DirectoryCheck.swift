package import AviaryConfiguration
import AviaryStorage
import AviarySystem

/// Predicts whether this user could start a server on its directories. Only reads, and takes no lock.
package struct DirectoryCheck {
    private let configuration: ServerConfiguration

    package init(_ configuration: ServerConfiguration) { self.configuration = configuration }

    /// Whether the caller's permissions are evidently the server's: the caller owns `dataDir`.
    ///
    /// Root owns the directories of many servers that run as another user. A read-only mount is
    /// usually a view that was made for the check.
    package var isRunByServerUser: Bool {
        let isReadOnlyView = [configuration.dataDir, configuration.dataLogDir].contains {
            Self.error(at: $0, forWriting: true) == .readOnlyFileSystem
        }
        return owner == OwnProcess.userID && !isReadOnlyView
    }

    /// The owner of `dataDir`; nil if that is root, or unknown.
    package var owner: UInt32? {
        let owner = try? Files.status(of: configuration.dataDir).owner
        return owner == 0 ? nil : owner
    }

    package func run(into findings: inout StartupFindings) {
        checkDirectory(configuration.dataDir, "dataDir", &findings)
        if configuration.dataLogDir != configuration.dataDir {
            checkDirectory(configuration.dataLogDir, "dataLogDir", &findings)
        }
        do { try checkFiles(&findings) } catch {
            findings.failures.append(configuration.launchError(error))
        }
        guard let socket = configuration.clientSocket else { return }
        let parent = Files.directory(of: socket)
        if let error = Self.error(at: parent, forWriting: true) {
            findings.advise(
                on: "clientSocket", of: configuration,
                "cannot be created in \(parent): \(error); the server starts only if its service provides that directory"
            )
        }
    }

    private func checkDirectory(_ path: String, _ key: String, _ findings: inout StartupFindings) {
        let inner = "\(path)/\(Recovery.versionDirectory)"
        if FileKind(inner) == .file {
            return findings.failures.append(
                LaunchError(message: "\(inner) is not a directory", exitCode: 1))
        }
        for link in [path, inner]
        where Self.error(at: link) == .notFound
            && (try? Files.status(of: link, followsLinks: false)) != nil
        {
            return findings.advise(
                on: key, of: configuration,
                "\(link) links to a missing directory; mount or create it before a start")
        }
        let existing = Files.visibleAncestor(of: inner)
        guard let error = Self.error(at: existing, forWriting: true) else { return }
        if Self.error(at: path) == .notFound {
            return findings.advise(
                on: key, of: configuration,
                "\(path) does not exist, and this user cannot create it: \(error); create it for the server's user"
            )
        }
        findings.failures.append(Self.refusal(to: "write to the directory \(existing)", error))
    }

    /// A server that once ran as root leaves files that its own user cannot open.
    private func checkFiles(_ findings: inout StartupFindings) throws(StorageError) {
        let (data, log) = (configuration.snapshotDirectory, configuration.logDirectory)
        let (dataNames, logNames) = (Files.names(in: data) ?? [], Files.names(in: log) ?? [])
        if Files.canonical(data) != Files.canonical(log) {
            try Recovery.checkPlaces(of: dataNames, in: data, and: logNames, in: log)
        }
        var paths: [String] = []
        if !dataNames.isEmpty {
            let snapshots = try SnapshotFile.all(in: PosixFiles(reading: data))
            checkSnapshots(snapshots.map { "\(data)/\($0.name)" }, &findings)
        }
        if !logNames.isEmpty, let newest = try LogFile.names(in: PosixFiles(reading: log)).last {
            paths.append("\(log)/\(newest)")
        }
        if configuration.ensemble != nil {
            paths +=
                StateFile.names(where: \.mustBeReadable)
                .filter(dataNames.contains).map { "\(data)/\($0)" }
        }
        for path in paths where Self.error(at: path) == .permissionDenied {
            findings.failures.append(Self.refusal(to: "read \(path)", .permissionDenied))
        }
    }

    /// A server skips a snapshot that it cannot read, if an older one and the logs make up for it.
    private func checkSnapshots(_ paths: [String], _ findings: inout StartupFindings) {
        let isClosed = { (path: String) in Self.error(at: path) == .permissionDenied }
        guard let newest = paths.last, isClosed(newest) else { return }

        let refusal = Self.refusal(to: "read \(newest)", .permissionDenied)
        if paths.allSatisfy(isClosed) { return findings.failures.append(refusal) }
        findings.advise(
            on: "dataDir:", of: configuration,
            "\(refusal.message), or else the server starts only if an older snapshot has all its logs"
        )
    }

    private static func refusal(to action: String, _ error: Errno) -> LaunchError {
        let remedy =
            error == .permissionDenied
            ? "the server's user needs that permission" : "check its mount"
        return LaunchError(
            message: "cannot \(action): \(error); \(remedy)", exitCode: 1, isDenied: true)
    }

    private static func error(at path: String, forWriting: Bool = false) -> Errno? {
        do { try Files.checkAccess(to: path, forWriting: forWriting) } catch { return error }
        return nil
    }
}
