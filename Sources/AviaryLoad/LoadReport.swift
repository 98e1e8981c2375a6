package import AviaryCore
import FoundationEssentials

/// The recent load of one member, or of several together. Its JSON form is the answer to the word `load`.
package struct LoadReport: Hashable, Codable, Sendable {
    package struct Entry: Hashable, Codable, WeightedSample, Sendable {
        package var client: LoadClient
        package var operation: String?
        package var path: String?
        package var counts: LoadCounts
    }

    /// The time that `clients` and `samples` cover.
    package var seconds = 0.0
    /// Exact counts, without operations or paths.
    package var clients: [Entry] = []
    package var samples: [Entry] = []
    /// The slow requests of the last ten minutes, the newest first.
    package var slow: [SlowEntry] = []
    /// Nil in a merged report.
    package var largestHolder: MemoryHolder?

    /// Whether the reader is not an administrator, so that identities and paths may be hidden.
    package var restricted = false

    /// Hides what a reader may not know.
    ///
    /// - Parameter shown: returns a path, or the ancestor that stands for it.
    package mutating func redact(shown: (String) -> String) {
        restricted = true
        changeClients { $0.identity = nil }
        largestHolder?.client.identity = nil
        for index in samples.indices { samples[index].path = samples[index].path.map(shown) }
        for index in slow.indices { slow[index].path = slow[index].path.map(shown) }
    }

    /// Gives all entries of a session the same client. They differ if the session has logged in
    /// meanwhile, or if its writes have fired watches.
    mutating func unifySessions() {
        var known: [String: LoadClient] = [:]
        for client in clients.map(\.client) + samples.map(\.client) where client.host != nil {
            guard let session = client.session else { continue }
            let rival = known[session] ?? client
            let isBetter =
                (client.identity ?? "", client.tenant ?? "") >= (
                    rival.identity ?? "", rival.tenant ?? ""
                )
            if isBetter { known[session] = client }
        }
        changeClients { client in client = client.session.flatMap { known[$0] } ?? client }
    }

    mutating func changeClients(_ change: (inout LoadClient) -> Void) {
        for index in clients.indices { change(&clients[index].client) }
        for index in samples.indices { change(&samples[index].client) }
        for index in slow.indices { change(&slow[index].client) }
    }
}

extension LoadReport {
    package init?(json: String) {
        guard let report = try? JSONDecoder().decode(Self.self, from: Data(json.utf8)) else {
            return nil
        }
        self = report
    }

    package init(merging members: [(name: String, report: LoadReport)]) {
        for (name, report) in members {
            seconds = max(seconds, report.seconds)
            restricted = restricted || report.restricted
            clients += report.clients
            samples += report.samples
            for var entry in report.slow {
                entry.member = name
                slow.append(entry)
            }
        }
        slow.sort { $0.time > $1.time }
        unifySessions()
    }
}

/// The arguments of the word `load`.
package struct LoadQuery: Codable, Sendable {
    package static let word = "load"
    package static let defaultSeconds = 10
    package static let maximumSeconds = 600

    package var seconds: Int?

    package init(seconds: Int? = nil) {
        self.seconds = seconds
    }
}

/// A value as JSON on one line.
package func jsonLine(_ value: some Encodable) -> String {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    do {
        return String(decoding: try encoder.encode(value), as: UTF8.self)
    } catch {
        preconditionFailure("only a number that is not finite cannot be encoded: \(error)")
    }
}
