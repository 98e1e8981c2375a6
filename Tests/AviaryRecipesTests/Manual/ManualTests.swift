import AviaryClient
import AviaryTesting
import Foundation
import TestSupport
import Testing

/// The Swift of README.md and docs/*.md. `Scripts/test-docs` compares this folder with the pages.
@Suite(.sessions, .timeLimit(.minutes(1)))
struct ManualTests {
    @Test func `the client page's example runs`() async throws {
        try await TestingServer.withServer { server in
            for _ in 0..<2 { try await report(servers: server.connectString) }
        }
    }

    @Test(arguments: [
        ("RecipeSimulation/Models/Snippets.swift", 5),
        ("Programs/RecipeService/RecipeService.swift", 1),
    ])
    func `the fault tests' examples match the manual`(file: String, count: Int) throws {
        let snippets = try text("Tests/\(file)")
            .replacing("gatePeriod", with: ".seconds(86_400)")
            .replacing(/report\("\w+"\)/, with: "")
            .matches(of: /(?s)\/\/ page: (\w+\.md)\n(.*?)\/\/ end\n/)
        #expect(snippets.count == count)
        for snippet in snippets {
            let page = try text("Sources/AviaryRecipes/AviaryRecipes.docc/\(snippet.1)")
            let isOnPage = page.filter { !$0.isWhitespace }.contains(
                snippet.2.filter { !$0.isWhitespace })
            #expect(isOnPage, "\(snippet.1) does not have \(snippet.2)")
        }
    }

    @Test(arguments: ["Shop/Shop.swift", "TraitTests/Scheduler.swift"])
    func `the tested services match the manual`(file: String) throws {
        let page = try text("Sources/AviaryRecipes/AviaryRecipes.docc/Services.md")
        let isOnPage = page.contains("```swift\n\(try text("Tests/Traits/\(file)"))```")
        #expect(isOnPage)
    }

    private func text(_ path: String) throws -> String {
        let root = (1...4).reduce(URL(filePath: #filePath)) { url, _ in
            url.deletingLastPathComponent()
        }
        return try String(contentsOf: root.appending(path: path), encoding: .utf8)
    }

    /// Compiled only: its address is that of the reader's server.
    func readme() async throws {
        try await ZooKeeper.withSession("127.0.0.1:2181") { zk in
            try await zk.create("/hello", "world")
            print(try await zk.getData("/hello").text)
        }
    }
}
