import AviaryConfiguration
import AviaryCore
import Foundation
import TestSupport
import Testing

@Suite(.unit)
struct AuthToLocalRulesTests {
    /// The first row has the principals, and the first column the rules.
    private static func apachesAnswers() throws -> [[String]] {
        try String(contentsOf: fixture("security/auth-to-local.tsv"), encoding: .utf8)
            .split(separator: "\n").filter { !$0.hasPrefix("#") }
            .map { $0.split(separator: "\t").map(String.init) }
    }

    @Test func `short names match Apache's, and rules invalid there fail to parse`() throws {
        let table = try Self.apachesAnswers()
        let principals = try table[0].dropFirst().map { try #require(KerberosPrincipal($0)) }
        for row in table.dropFirst() {
            guard !row.contains("invalid") else {
                #expect(throws: AuthToLocalRules.ParseError.self) { try AuthToLocalRules(row[0]) }
                continue
            }
            let rules = try AuthToLocalRules(row[0])
            let names = principals.map { rules.shortName(of: $0, defaultRealm: "A") }
            #expect([row[0]] + names.map { $0.map { "=\($0)" } ?? "none" } == row)
        }
    }

    @Test(arguments: UInt64(1)...4)
    func `mutated rules give a one-line error or valid short names`(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let table = try Self.apachesAnswers()
        let principals = table[0].dropFirst().compactMap(KerberosPrincipal.init)
        let samples = table.dropFirst().map { Array($0[0].unicodeScalars) }
        let alphabet = samples.joined() + "\n\u{0}\u{301}\u{1F426}".unicodeScalars
        var accepted = 0
        for _ in 0..<500 {
            var scalars = try #require(samples.randomElement(using: &random))
            for _ in 0...Int.random(in: 0..<3, using: &random) {
                let start = Int.random(in: 0...scalars.count, using: &random)
                let end = min(scalars.count, start + Int.random(in: 0..<3, using: &random))
                let new = alphabet.randomElement(using: &random).map { [$0] } ?? []
                scalars.replaceSubrange(start..<end, with: new)
            }
            let text = String(String.UnicodeScalarView(scalars))
            do {
                let rules = try AuthToLocalRules(text)
                accepted += 1
                for name in principals.compactMap({ rules.shortName(of: $0, defaultRealm: "A") }) {
                    #expect(!name.unicodeScalars.contains { $0 == "/" || $0 == "@" }, "\(text)")
                }
            } catch {
                #expect(!error.reason.contains { $0.isNewline }, "\(text)")
            }
        }
        #expect(accepted > 25)
    }

    @Test(arguments: ["a/b/c@A", "a@b@A", "a@A/b"])
    func `a principal with too many parts has no identity`(principal: String) throws {
        let names = try KerberosNames(KerberosKeys(), defaultRealm: "A")
        #expect(names.name(of: principal) == nil)
    }
}
