import AviaryClient
import AviaryConfiguration
import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import NIOCore
import NIOPosix
import Zab

/// Forces a membership of one voter on a stopped member, whose directory it keeps locked.
///
/// The new membership's version is in an epoch above any that the lost members can have reached. So neither
/// their membership nor an old `zoo.cfg` overrules it, and clients that have seen their transactions are
/// not turned away.
struct QuorumRecovery: ~Copyable {
    let survivor: EnsembleConfiguration.Member
    /// All other members, also those of a reconfiguration that was not committed.
    let others: [EnsembleConfiguration.Member]
    let lastZxid: Zxid
    /// Lines that `zoo.cfg` needs for a single voter to stay an ensemble and to grow again.
    let missingSettings: [String]

    private let lock: DirectoryLock
    private let zooCfg: String
    private let directory: String
    private let membership: StoredMembership
    private let epochs: Epochs

    private static let connectTimeout = TimeAmount.seconds(3)

    /// Changes nothing yet.
    init(_ zooCfg: String) throws(StorageError) {
        let directories = try ServerDirectories(zooCfg, logDir: nil)
        guard let configuration = directories.configuration, let listed = configuration.ensemble
        else { throw StorageError(.failed, "\(zooCfg) is not the zoo.cfg of an ensemble's member") }
        try directories.requireLog()
        let files = try PosixFiles(reading: try directories.snapshots())
        try SetAside.checkThatNoneUses(files.directory)
        let lock = try DirectoryLock(files)
        let last = try Self.lastZxid(files, logs: try PosixFiles(reading: try directories.logs()))
        let epochs = try EpochFiles.load(last: last, in: files)
        var notes: [String] = []
        let membership = StoredMembership.resolve(
            listed: StoredMembership(committed: listed, proposed: configuration.proposedEnsemble),
            stored: try StoredMembership.load(from: files), logged: nil, committed: last,
            discarding: configuration.discardedMembership, notes: &notes)
        let committed = membership.committed
        let all =
            committed.members + membership.latest.members.filter { committed.member($0.id) == nil }
        let id = configuration.core.server
        guard let own = all.first(where: { $0.id == id }) else {
            throw StorageError(
                .failed, "server \(id) was removed from the ensemble; run this on a member")
        }
        survivor = own.with(isObserver: false)
        others = all.filter { $0.id != id }
        missingSettings =
            (configuration.core.reconfigEnabled ? [] : ["reconfigEnabled=true"])
            + (configuration.standaloneEnabled ? ["standaloneEnabled=false"] : [])
        lastZxid = last
        directory = files.directory
        self.lock = lock
        self.zooCfg = zooCfg
        self.membership = membership
        self.epochs = epochs
    }

    /// - Throws: unless the member has data, and all that it knows to be committed.
    private static func lastZxid(
        _ files: borrowing PosixFiles, logs: borrowing PosixFiles
    ) throws(StorageError) -> Zxid {
        var settings = Recovery.Settings.tools
        settings.summary = try LineageFile.load(last: .zero, in: files)
        var recovery = Recovery(settings)
        let advice = "run this on another survivor, or restore a backup"
        let last: Zxid
        do throws(StorageError) {
            try Repair.checkNoneIsUnfinished(in: files)
            last = try recovery.rehearse(snapshots: files, logs: logs).lastProcessedZxid
        } catch {
            throw error.isDamage ? StorageError(error.code, "\(error.finding); \(advice)") : error
        }
        guard last > .zero else {
            throw StorageError(.missing, "\(files.directory) holds no transactions; \(advice)")
        }
        return last
    }

    /// A running member always listens on its election port, with or without TLS or a quorum.
    func checkThatOthersAreDown() async throws(StorageError) {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let probes = others.flatMap { member in
            member.addresses.map { address in
                let host = Host(name: address.host, port: address.electionPort)
                return (member.id, host, Transport.tcp.connect(host, loop, Self.connectTimeout))
            }
        }
        var running: [String] = []
        for (id, host, probe) in probes {
            guard let channel = try? await probe.get() else { continue }
            channel.close(promise: nil)
            running.append("server \(id) is running at \(host)")
        }
        if running.isEmpty { return }
        throw StorageError(
            .inUse,
            "\(running.joined(separator: ", ")); nothing was changed. If a majority survives, start it "
                + "and use aviary ensemble remove. Otherwise stop all survivors first")
    }

    /// The membership is written last, so an interruption leaves the old one in force.
    func carryOut() throws(StorageError) {
        try addMissingSettings()
        var files = try PosixFiles(directory: directory)
        let known = max(epochs.accepted, Int64(membership.latest.version.epoch))
        let epoch = try RestoredEpoch.choose(
            named: nil, after: known, atMilliseconds: Clock.wallMilliseconds)
        let owner = Owner(of: directory)
        try EpochFiles.save(accepted: epoch, current: epochs.current, in: &files)
        try owner.take((EpochFiles.names + ["member"]).map { "\(directory)/\($0)" })
        var forced = membership
        forced.update(
            committed: EnsembleConfiguration(members: [survivor], version: Zxid(epoch: epoch).next),
            proposed: nil)
        try forced.save(to: &files)
        try owner.take(["\(directory)/\(StoredMembership.name)"])
    }

    private func addMissingSettings() throws(StorageError) {
        if missingSettings.isEmpty { return }
        let action = "add \(missingSettings.joined(separator: " and ")) to \(zooCfg)"
        try attempt(action) {
            let rest = PropertiesText.text(try readTextFile(zooCfg, mayBeLatin1: true)) { key in
                missingSettings.contains { $0.hasPrefix("\(key)=") }
            }
            let lines = (rest.last?.isNewline == true ? [] : [""]) + missingSettings + [""]
            try PosixFiles.replace(zooCfg, with: rest + lines.joined(separator: "\n"), like: zooCfg)
        }
    }
}
