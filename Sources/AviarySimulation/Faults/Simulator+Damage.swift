import AviaryCore
import AviaryStorage
import AviaryWire
import Zab

/// Files that are damaged while their server is down.
extension Simulator {
    /// Damages one file, or loses all logs. One member at a time, while the others have all data: then it has
    /// to come back without an operator.
    func damageFiles(of index: Int) {
        let member = members[index]
        let isAllWell = members.allSatisfy { $0.role ?? .looking != .looking }
        guard isAllWell, !member.wasDamaged, checker.isQuorum(checker.voters.filter { $0 != index })
        else { return }
        stop(index, losesPower: false)
        // The process was killed, and the machine has written everything out since.
        var image = SimulatedDisk.Image(files: member.disks.flatMap(\.cachedImage.files))
        let inUse = image.files.indices.filter {
            !image.files[$0].bytes.isEmpty && !image.files[$0].name.hasPrefix("replaced.")
        }
        let logs = inUse.filter { LogFile.isLog(image.files[$0].name) }
        if let name = lastLogOfAnEpoch(in: image), !oneIn(4) {
            note("\(member.id): \(name) is deleted")
            image.files.removeAll { $0.name == name }
        } else {
            let choices = oneIn(2) && !logs.isEmpty ? logs : inUse
            damage(choices[random.below(choices.count)], in: &image, of: member.id)
        }
        member.image = image
        let summary = try? LineageFile.load(last: .zero, in: SimulatedFiles(disk: member.disk))
        member.damage = summary?.committed ?? .zero
        member.wasDamaged = true
        member.beforeDamage = checker.replicas[index]
        checker.mayLoseData(index)
        statistics[.filesDamaged] += 1
    }

    func damageSomebody() {
        let exposed = members.first { !$0.wasDamaged && lastLogOfAnEpoch(in: $0.image) != nil }
        damageFiles(of: exposed?.index ?? random.below(members.count))
    }

    /// The loss that is hardest to notice: no zxid in the next log shows it. Few disks have such a log.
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

    /// A member has started. It must notice all damage that its files prove, and imagine none.
    func judgeDamage(of server: LiveServer) {
        let member = members[server.member]
        let replica = checker.replicas[server.member]
        let noted = member.damage.take()
        if server.core.dataCondition != .sound, !member.wasDamaged {
            let cause = server.repair?.cause.message ?? "a digest mismatch"
            fail(.recovery, "\(member.id) distrusts its intact files: \(cause)")
        }
        if let repair = server.repair {
            note("\(member.id) needs a repair: \(repair.cause.message)")
            checker.replacesDisk(of: server.member, by: Replica())
        } else if let noted {
            let end = checker.ledger.last(of: replica.log, upTo: server.last)
            if noted.counter > 0, server.last < noted, sabotage != .ignoresGaps {
                fail(
                    .committedSurvives,
                    "\(member.id) votes with \(server.last), though it has committed \(noted)")
            } else if !checker.ledger.holds(end, replica.durable) {
                // What was lost since the last note left no trace, as in an old copy of the disk.
                checker.replacesDisk(of: server.member, by: Replica(at: end))
                checker.replicas[server.member].restoredAt = replica.restoredAt
            }
        }
    }
}
