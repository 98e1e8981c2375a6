import AviaryWire

/// A scripted run: fixed settings, faults at given times, and the expected outcome. Anything that
/// the scenario does not specify is drawn from the seed.
///
/// ```
/// # ZOOKEEPER-1: what it guards.
/// seeds 0 20
/// set voters 3
/// at 700 crash leader
/// at 900 cut 1 2 for 500
/// expect diffs
/// breaks keeps-snapshots
/// ```
///
/// Times are milliseconds. If there is an `at` line, no random faults are injected. `breaks` names
/// an injected bug that must make the scenario fail for at least one of the seeds.
package struct Scenario: Sendable {
    package private(set) var seeds: Range<UInt64> = 0..<1
    package private(set) var expected: [SimulationStatistics.Count] = []
    package private(set) var breaks: Sabotage?
    private(set) var settings: [(name: String, value: Int)] = []
    private(set) var faults: [(at: Int64, fault: Fault)] = []

    enum Fault: Sendable {
        case crash(Target)
        case kill(Target)
        case drain(Target)
        case fill(Target, for: Int64)
        case backUp(Target)
        case damage(Target)
        case replaceDisk(Target, Simulator.Replacement)
        case pause(Target, for: Int64)
        case isolate(Target, for: Int64)
        case depose(Target, for: Int64)
        case throttle(Target, for: Int64)
        case mute(Target, for: Int64)
        case cut(Int, Int, for: Int64)
        case stallDisk(Target, for: Int64)
        case slowDisk(Target, for: Int64)
        case failPower
        case stop(Target, for: Int64)
        case block(from: Int, to: Int, for: Int64)
        case delete(Target, file: String)
        case editList(Target)
        case reconfigure(voters: [Int])
    }

    enum Target: Hashable, Sendable {
        case leader
        case member(Int)
    }

    /// Creates a scenario that has only settings.
    init(settings: [(name: String, value: Int)]) {
        self.settings = settings
    }

    /// An invalid line.
    package struct ParseError: Error, Hashable {
        package let line: Int
        package let message: String

        package init(line: Int, message: String) {
            self.line = line
            self.message = message
        }
    }

    package init(_ text: String) throws(ParseError) {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        for (number, line) in lines.enumerated() {
            let words = line.split(separator: " ").map(String.init)
            guard let first = words.first, !first.hasPrefix("#") else { continue }
            guard take(first, Array(words.dropFirst())) else {
                throw ParseError(line: number + 1, message: "\"\(line)\" is not understood")
            }
        }
    }

    private mutating func take(_ first: String, _ rest: [String]) -> Bool {
        switch (first, rest.count) {
        case ("seeds", 2):
            guard let from = UInt64(rest[0]), let to = UInt64(rest[1]), from < to else {
                return false
            }
            seeds = from..<to
        case ("set", 2):
            let grouping = Knobs.Grouping.allCases.firstIndex { $0.rawValue == rest[1] }
            guard let value = rest[0] == "grouping" ? grouping : Int(rest[1]),
                Knobs.canSet(rest[0], to: value)
            else { return false }
            settings.append((name: rest[0], value: value))
        case ("at", 2...):
            guard let time = Int64(rest[0]), let fault = Fault(Array(rest.dropFirst())) else {
                return false
            }
            faults.append((at: time * 1000, fault: fault))
        case ("expect", 1):
            let count = SimulationStatistics.Count.allCases.first { $0.name == rest[0] }
            guard let count else { return false }
            expected.append(count)
        case ("breaks", 1):
            guard let bug = Sabotage(rawValue: rest[0]) else { return false }
            breaks = bug
        default: return false
        }
        return true
    }
}

extension Scenario.Target {
    /// Members are numbered from 1, as servers are.
    init?(_ word: String) {
        if word == "leader" {
            self = .leader
        } else if let id = Int(word), id > 0 {
            self = .member(id - 1)
        } else {
            return nil
        }
    }
}

extension Scenario.Fault {
    init?(_ words: [String]) {
        if words == ["power"] {
            self = .failPower
            return
        }
        if words.count == 2, words[0] == "reconfigure" {
            let voters = words[1].split(separator: ",").map { (Int($0) ?? 0) - 1 }
            guard let lowest = voters.min(), lowest >= 0 else { return nil }
            self = .reconfigure(voters: voters)
            return
        }
        if words.count == 3, words[0] == "delete", let target = Scenario.Target(words[1]) {
            self = .delete(target, file: words[2])
            return
        }
        if words.count == 2, let target = Scenario.Target(words[1]) {
            switch words[0] {
            case "crash": self = .crash(target)
            case "drain": self = .drain(target)
            case "kill": self = .kill(target)
            case "edit": self = .editList(target)
            case "copy": self = .backUp(target)
            case "empty": self = .replaceDisk(target, .empty)
            case "restore": self = .replaceDisk(target, .backup)
            case "rebuild": self = .replaceDisk(target, .restoration)
            case "damage": self = .damage(target)
            case "exchange": self = .replaceDisk(target, .foreign)
            default: return nil
            }
            return
        }
        guard words.count >= 4, words[words.count - 2] == "for",
            let length = words.last.flatMap({ Int64($0) })
        else { return nil }
        let time = length * 1000
        switch (words[0], Scenario.Target(words[1])) {
        case ("pause", let target?) where words.count == 4: self = .pause(target, for: time)
        case ("isolate", let target?) where words.count == 4: self = .isolate(target, for: time)
        case ("depose", let target?) where words.count == 4: self = .depose(target, for: time)
        case ("throttle", let target?) where words.count == 4: self = .throttle(target, for: time)
        case ("fill", let target?) where words.count == 4: self = .fill(target, for: time)
        case ("mute", let target?) where words.count == 4: self = .mute(target, for: time)
        case ("stall", let target?) where words.count == 4: self = .stallDisk(target, for: time)
        case ("slow", let target?) where words.count == 4: self = .slowDisk(target, for: time)
        case ("stop", let target?) where words.count == 4: self = .stop(target, for: time)
        case ("block", .member(let one)?) where words.count == 5:
            guard let other = Int(words[2]), other > 0 else { return nil }
            self = .block(from: one, to: other - 1, for: time)
        case ("cut", .member(let one)?) where words.count == 5:
            guard let other = Int(words[2]), other > 0 else { return nil }
            self = .cut(one, other - 1, for: time)
        default: return nil
        }
    }
}
