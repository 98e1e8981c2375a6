import AviaryCore
import Zab

/// Injects a scenario's faults.
extension Simulator {
    func carryOut(_ fault: Scenario.Fault) {
        switch fault {
        case .crash(let target): if let index = find(target) { crash(index) }
        case .kill(let target): if let index = find(target) { kill(index) }
        case .drain(let target):
            if let index = find(target) {
                schedule(.drain(index, life: members[index].life), in: 0)
            }
        case .fill(let target, let length):
            guard let index = find(target) else { return }
            note(
                "\(members[index].id) has no room for new files until \(Journal.milliseconds(now + length))"
            )
            members[index].directoryFullUntil = now + length
        case .backUp(let target): if let index = find(target) { backUp(index) }
        case .replaceDisk(let target, let replacement):
            if let index = find(target) { replaceDisk(of: index, by: replacement) }
        case .pause(let target, let length):
            if let index = find(target) { pause(index, until: now + length) }
        case .isolate(let target, let length):
            guard let index = find(target) else { return }
            for other in members.indices where other != index {
                cut(index, other, until: now + length, isOneWay: false, breaks: false)
            }
        case .cut(let one, let other, let length):
            guard members.indices.contains(one), members.indices.contains(other) else { return }
            cut(one, other, until: now + length, isOneWay: false, breaks: false)
        case .stallDisk(let target, let length):
            guard let index = find(target) else { return }
            statistics[.diskStalls] += 1
            members[index].diskStalledUntil = now + length
        case .slowDisk(let target, let length):
            guard let index = find(target) else { return }
            (members[index].diskSlowUntil, members[index].diskSlowness) = (now + length, 100_000)
        case .depose(let target, let length):
            if let index = find(target) { depose(index, until: now + length) }
        case .throttle(let target, let length):
            if let index = find(target) { members[index].linkSlowUntil = now + length }
        case .mute(let target, let length):
            if let index = find(target) { mute(index, until: now + length) }
        case .damage(let target): if let index = find(target) { damageFiles(of: index) }
        case .failPower: failPower()
        case .stop(let target, let length):
            guard let index = find(target) else { return }
            stop(index)
            members[index].downUntil = now + length
            schedule(.start(index), in: length)
        case .block(let one, let other, let length):
            guard members.indices.contains(one), members.indices.contains(other) else { return }
            cut(one, other, until: now + length, isOneWay: true, breaks: false)
        case .delete(let target, let file):
            if let index = find(target) { damageFiles(of: index, deleting: file) }
        case .editList(let target): if let index = find(target) { editList(of: index) }
        case .reconfigure(let voters):
            let client = clients.first { $0.phase == .established && $0.pending.isEmpty }
            client?.ask(.reconfigure(voters: voters, observers: []), self)
        }
    }

    private func find(_ target: Scenario.Target) -> Int? {
        switch target {
        case .leader: leader
        case .member(let index): members.indices.contains(index) ? index : nil
        }
    }
}
