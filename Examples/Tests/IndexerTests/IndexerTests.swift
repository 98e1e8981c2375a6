import AviaryClient
import AviaryRecipes
import AviaryTesting
import Foundation
import Programs
import Testing

@testable import Indexer

/// The distributed indexer of the ZooKeeper paper.
@Suite(.timeLimit(.minutes(1)))
struct IndexerTests {
    @Test func `a search finds all documents, even after a server dies`() async throws {
        let folder = FileManager.default.temporaryDirectory.appending(path: "texts-\(UUID())")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { #expect(throws: Never.self) { try FileManager.default.removeItem(at: folder) } }
        let names = (0..<40).map { "text-\($0).md" }
        for (number, name) in names.enumerated() {
            let text = "All of them. Number \(number.isMultiple(of: 2) ? "even" : "odd")."
            try Data(text.utf8).write(to: folder.appending(path: name))
        }
        try await withServer { server, zk in
            let system = IndexSystem(zk)
            let arguments = ["--server", server.connectString, "--folder", folder.path]
            try await Program.withPrograms("Indexer", Array(repeating: arguments, count: 3)) {
                servers in
                #expect(try await system.search("them") == names.sorted())
                #expect(try await system.search("even").count == 20)
                let master = try await LeaderLatch(zk, at: "/indexer/master").participants()
                    .first
                servers.first { $0.isMember(master?.text ?? "") }?.kill()
                #expect(try await system.search("them") == names.sorted())
                // Until each shard has two servers again.
                for try await servers in system.servers.changes {
                    let copies = servers.flatMap { $0.text.split(separator: " ") }.count
                    if servers.count == 2, copies == 2 * IndexSystem.shards.count { break }
                }
            }
        }
    }

    @Test func `rebalancing evens the load and keeps shards in place where possible`() {
        let shards = 0..<12
        let two = Assignment().moved(to: ["a", "b"], shards: shards)
        #expect(two.shards(of: "a") == Array(shards) && two.shards(of: "b") == Array(shards))
        let three = two.moved(to: ["a", "b", "c"], shards: shards)
        for server in ["a", "b", "c"] { #expect(three.shards(of: server).count == 8) }
        #expect(three.moved(to: ["a", "b", "c"], shards: shards) == three)
        let left = three.moved(to: ["b", "c"], shards: shards)
        #expect(Set(left.shards(of: "c")).isSuperset(of: three.shards(of: "c")))
        #expect(left.shards(of: "b").count == 12 && left.shards(of: "a").isEmpty)
        #expect(left.moved(to: [], shards: shards).shards(of: "b").isEmpty)
        #expect(Assignment(entries: three.entries) == three)
    }
}
