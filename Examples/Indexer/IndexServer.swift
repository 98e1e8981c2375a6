import AviaryClient
import AviaryRecipes
import Daemons
import FoundationEssentials
import Shared

/// Has the shards that the master gives it, and is the master if it comes to that.
struct IndexServer: Sendable {
    private struct NotHere: Error {}

    private let system: IndexSystem
    private let folder: String
    private let shards = Newest<[Int: Shard]>([:])

    init(_ system: IndexSystem, folder: String) {
        self.system = system
        self.folder = folder
    }

    func run(on address: NetworkAddress) async throws {
        try await withAnswers(on: address) { question in
            let words = question.split(separator: " ")
            guard words.count == 2, let number = Int(words[0]), let shard = shards.value[number]
            else {
                // Somebody else has it by now.
                throw NotHere()
            }
            return shard.texts(with: String(words[1])).joined(separator: " ")
        } _: { me in
            let masters = LeaderLatch(system.zk, at: "/indexer/master", id: me)
            try await first(
                { try await system.servers.withMembership(me) { try await serve($0, as: me) } },
                { while true { try await masters.run(master) } })
        }
    }

    private func serve(_ node: PersistentNode, as me: String) async throws {
        for try await assignment in system.assignments.updates {
            let numbers = Assignment(entries: assignment.entries).shards(of: me)
            var new: [Int: Shard] = [:]
            for number in numbers {
                new[number] = try shards.value[number] ?? Shard(number, of: folder)
            }
            // First told, then gone; first there, then told.
            let old = shards.value
            shards.value = old.merging(new) { $1 }
            try await node.setData(numbers.map { "\($0)" }.joined(separator: " "))
            shards.value = new
        }
    }

    /// Divides the shards anew whenever servers come or go.
    private func master(_ grant: Grant) async throws {
        // Behind all that masters before have written.
        try await system.zk.sync()
        var last = Assignment(entries: try await system.assignments.snapshot()?.entries ?? [:])
        var isPublished = false
        for try await servers in system.servers.changes {
            let next = last.moved(to: servers.map(\.id), shards: IndexSystem.shards)
            if next == last, isPublished { continue }
            // Refused if another is the master by now.
            try await system.assignments.publish(next.entries, holding: grant.node)
            (last, isPublished) = (next, true)
        }
    }
}

/// A part of the texts, and where each word is.
struct Shard {
    private var texts: [String: Set<String>] = [:]

    init(_ number: Int, of folder: String) throws {
        for name in try FileManager.default.contentsOfDirectory(atPath: folder)
        where name.hasSuffix(".md") && !name.contains(" ")
            && Self.number(of: name) == number
        {
            let text = try String(contentsOfFile: folder + "/" + name, encoding: .utf8)
            for word in text.lowercased().split(whereSeparator: { !$0.isLetter }) {
                texts[String(word), default: []].insert(name)
            }
        }
    }

    /// The same in each process, as Swift's own hashes are not.
    private static func number(of name: String) -> Int {
        name.utf8.reduce(0) { ($0 * 31 + Int($1)) % 65_521 } % IndexSystem.shards.count
    }

    func texts(with word: String) -> [String] {
        texts[word.lowercased(), default: []].sorted()
    }
}
