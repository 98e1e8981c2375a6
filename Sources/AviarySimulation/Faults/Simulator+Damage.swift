import AviaryCore
import AviaryStorage
import AviaryWire
import Zab

/// Files that are damaged while their server is down.
extension Simulator {
    /// Damages one file, or deletes all logs, regardless of the other members' state.
    ///
    /// - Parameter file: the file to delete; nil for random damage.
    func damageFiles(of index: Int, deleting file: String? = nil) {
        let member = members[index]
        guard !member.wasDamaged, !member.hasOtherHistory, mayLoseData(of: index),
            member.disks.contains(where: {
                $0.cachedImage.files.contains { $0.name == "snapshot.0" || LogFile.isLog($0.name) }
            })
        else { return }
        stop(index, losesPower: false)
        let epochs = Self.epochFiles(of: member.disk.cachedImage)
        // The process was killed, and the kernel has since flushed the page cache to disk.
        var image = SimulatedDisk.Image(files: member.disks.flatMap(\.cachedImage.files))
        let lineage = image.files.first { $0.name == LineageFile.name }?.bytes
        let inUse = image.files.indices.filter {
            !image.files[$0].bytes.isEmpty && !image.files[$0].name.hasPrefix("replaced.")
        }
        let logs = inUse.filter { LogFile.isLog(image.files[$0].name) }
        if let name = file ?? lastLogOfAnEpoch(in: image), file != nil || !oneIn(4) {
            note("\(member.id): \(name) is deleted")
            image.files.removeAll { $0.name == name }
        } else {
            let choices = oneIn(2) && !logs.isEmpty ? logs : inUse
            damage(choices[random.below(choices.count)], in: &image, of: member.id)
        }
        member.image = image
        if image.files.first(where: { $0.name == LineageFile.name })?.bytes != lineage {
            checker.damagedLineages.insert(index)
        }
        let summary = try? LineageFile.load(last: .zero, in: SimulatedFiles(disk: member.disk))
        member.damage = summary?.committed ?? .zero
        member.wasDamaged = true
        member.hasOtherEpochs = Self.epochFiles(of: member.disk.image) != epochs
        checker.mayLoseData(index)
        statistics[.filesDamaged] += 1
    }

    /// The contents of the epoch files and the `recovering` marker, whose damage a server may be
    /// unable to detect.
    private static func epochFiles(of image: SimulatedDisk.Image) -> [[UInt8]?] {
        (EpochFiles.names + [RecoveringFile.name]).map { name in
            image.files.first { $0.name == name }?.bytes
        }
    }

    func damageSomebody() {
        let exposed = members.first { !$0.wasDamaged && lastLogOfAnEpoch(in: $0.image) != nil }
        damageFiles(of: exposed?.index ?? random.below(members.count))
    }

    /// The last log of an epoch, whose loss is the hardest to detect: the next log's zxids show no
    /// gap. Few disks have such a log.
    private func lastLogOfAnEpoch(in image: SimulatedDisk.Image) -> String? {
        let logs = image.files.map(\.name).filter { LogFile.isLog($0) }.sorted()
        return zip(logs, logs.dropFirst()).reversed().first { $1.hasSuffix("00000001") }?.0
    }

    private func damage(_ file: Int, in image: inout SimulatedDisk.Image, of id: ServerID) {
        let (name, bytes) = image.files[file]
        let offset = random.below((bytes.lastIndex { $0 != 0 } ?? 0) + 1)
        switch random.below(6) {
        case 0, 1:
            note("\(id): a bit of \(name) flips at \(offset)")
            image.files[file].bytes[offset] ^= 1 << random.below(8)
        case 2:
            note("\(id): \(name) is truncated at \(offset)")
            image.files[file].bytes.removeSubrange(offset...)
        case 3:
            note("\(id): \(name) is emptied")
            image.files[file].bytes = []
        case 4:
            note("\(id): \(name) is deleted")
            image.files.remove(at: file)
        default:
            note("\(id): all logs are lost")
            image.files.removeAll { LogFile.isLog($0.name) }
        }
    }

    /// Checks a member that has started: it must detect all damage that its files reveal, and
    /// report no false damage.
    func judgeDamage(of server: LiveServer) {
        let member = members[server.member]
        let replica = checker.replicas[server.member]
        let noted = member.damage.take()
        let condition = server.core.dataCondition
        if condition == .torn { statistics[.tornBatches] += 1 }
        // A hole in a batch that gathered for longer than this is documented to count as damage.
        let times = exchange(&member.batchTimes, with: [])
        let isLong = (times.max() ?? 0) - (times.min() ?? 0) > TornBatch.maximumMilliseconds
        if knobs.reordersSectors, isLong, condition.standing == .damaged {
            member.wasDamaged = true
        }
        let isJustified =
            member.wasDamaged || condition == .torn && (!times.isEmpty || server.hadTornMarker)
            || replica.isRecovering && condition.standing == .recovering
        if condition != .complete, !isJustified, !server.hadRecoveringFile {
            fail(.recovery, "\(member.id) distrusts its intact files: \(condition)")
        }
        // New members are recovering too, but have lost nothing.
        if condition.isRecovering, !replica.isRecovering { checker.mayLoseData(server.member) }
        if let repair = server.state.repair {
            note("\(member.id) needs a repair: \(repair.cause.message)")
            checker.replacesDisk(of: server.member, by: ReplicaModel())
            checker.replicas[server.member].damagedLog = replica.damagedLog ?? replica.durable
            checker.replicas[server.member].restoredAt = replica.restoredAt
        } else if let noted {
            let isInstalled = replica.isReplacing && replica.received.zxid == server.last
            let end = checker.ledger.last(
                of: isInstalled ? replica.received.place : replica.log, upTo: server.last)
            let hasLostTail = !isInstalled && !checker.ledger.holds(end, replica.durable)
            if noted.counter > 0, server.last < noted, sabotage != .ignoresGaps {
                fail(
                    .committedSurvives,
                    "\(member.id) votes with \(server.last), though it has committed \(noted)")
            } else if hasLostTail {
                checker.replacesDisk(of: server.member, by: ReplicaModel(at: end))
                checker.replicas[server.member].restoredAt = replica.restoredAt
            }
            // A server cannot detect the loss of data after its last recorded commit point, so that
            // loss counts as a rollback.
            if !condition.isRecovering, hasLostTail || member.hasOtherEpochs { rollBack() }
        }
    }
}
