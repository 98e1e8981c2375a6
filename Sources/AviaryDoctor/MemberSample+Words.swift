import AviaryText
import Zab

extension MemberSample {
    /// The four letter words that the checks use.
    package static let words = ["srvr", "mntr", "conf", "cons", "dump", "dirs", "hash"]

    /// Whether an answer says that the whitelist lacks the word.
    package static func isRefusal(_ answer: String) -> Bool {
        answer.contains("is not executed because")
    }

    /// Parses a server's answer to a four letter word.
    package mutating func take(_ answer: String, to word: String) {
        if Self.isRefusal(answer) { return }
        let lines = answer.split(whereSeparator: \.isNewline)
        if ServerSummary.deniesService(answer) {
            isWithoutQuorum = true
            failedWords.append(word)
            // An Aviary server that is not serving because of its disk adds a `Log` line.
            if word == "srvr" { server["Log"] = ServerSummary(answer)["Log"] }
            return
        }
        switch word {
        case "srvr": server = ServerSummary(answer)
        case "mntr":
            values = Dictionary(
                Self.fields(lines, "\t").map { (String($0.key.dropFirst("zk_".count)), $0.value) },
                uniquingKeysWith: { $1 })
            if let free = values?["disk_free_bytes"].flatMap({ Int($0) }),
                let size = values?["disk_size_bytes"].flatMap({ Int($0) }), size > 0
            {
                disk = (free, size)
            }
        case "conf":
            settings = Self.fields(lines, "=")
            memberList = Self.memberList(in: lines)
        case "wait":
            diskFaults = Self.fields(lines, ": ")
            waiting = diskFaults.removeValue(forKey: "Waiting")
            priorityObstacle = diskFaults.removeValue(forKey: "Priority")
        case "cons": connections = lines.compactMap { ConnectionLine($0) }
        case "dump": ephemerals = Self.ephemerals(in: lines)
        case "dirs":
            let sizes = Self.fields(lines, ": ")
            dataBytes = sizes["datadir_size"].flatMap { Int($0) }
            logBytes = sizes["logdir_size"].flatMap { Int($0) }

        default: digests = Self.fields(lines, ": ")
        }
    }

    private static func fields(_ lines: [Substring], _ separator: String) -> [String: String] {
        var fields: [String: String] = [:]
        for line in lines {
            guard let range = line.firstRange(of: separator) else { continue }
            fields[String(line[..<range.lowerBound])] = String(line[range.upperBound...])
        }
        return fields
    }

    private static func memberList(in lines: [Substring]) -> EnsembleConfiguration? {
        let own = lines.filter { line in
            ["server.", "group.", "weight.", "version="].contains { line.hasPrefix($0) }
        }
        return try? EnsembleConfiguration(lines: own)
    }

    private static func ephemerals(
        in lines: [Substring]
    ) -> [(session: String, count: Int, bytes: Int)] {
        var found: [(session: String, count: Int, bytes: Int)] = []
        let own = lines.drop { !$0.hasPrefix("Sessions with Ephemerals") }.dropFirst()
            .prefix { !$0.hasPrefix("Connections dump") }
        for line in own {
            if line.hasPrefix("0x") {
                found.append((String(line.dropLast()), 0, 0))
            } else if !found.isEmpty {
                found[found.count - 1].count += 1
                found[found.count - 1].bytes += line.utf8.count - 1
            }
        }
        return found
    }
}
