import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviarySystem
import AviaryText
import AviaryWire

/// Sends an administrator's order to each named server, and prints the results.
struct ServerOrder {
    let word: OwnWord
    var query: (any Encodable & Sendable)?

    /// - Parameters:
    ///   - json: if set, it gives the fields of one JSON object for each server, in place of `describe`.
    ///   - describe: the lines for a server that has carried the order out.
    /// - Throws: an exit code if any server has not.
    func send(
        with probe: ServerProbe, json: ((WordReply) -> JSONObject)? = nil,
        describe: (WordReply) -> [String]
    ) async throws {
        let output = Output()
        var hasFailed = false
        let replies = await probe.hosts.concurrentMap { await reply(of: $0, probe.words) }
        for (host, reply) in zip(probe.hosts, replies) {
            if let json {
                output.json(json(reply).adding(["server": "\(host)", "error": reply.error]))
            }
            if let error = reply.error {
                hasFailed = true
                writeToStandardError("aviary: \(host): \(Path.shown(Array(error.utf8)))\n")
                continue
            }
            for line in json == nil ? describe(reply) : [] {
                output.line("\(host): \(Path.shown(Array(line.utf8)))")
            }
        }
        try output.finish()
        if hasFailed { throw ToolExit.unusable }
    }

    private func reply(of host: Host, _ words: WordClient) async -> WordReply {
        do {
            return try await words.reply(to: word, query, at: host)
                ?? WordReply(
                    error: "closed the connection; it may need TLS, or run Apache ZooKeeper")
        } catch {
            return WordReply(error: error.description)
        }
    }
}
