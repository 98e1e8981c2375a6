import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// What a replica tells of itself.
struct ReplicaStatus: Codable, CustomStringConvertible {
    static let codec = Codec<ReplicaStatus>.json

    var version: String
    var address: String
    /// How many calculations it works on.
    var busy: Int
    /// In which form it writes its results.
    var writes: String

    init(version: String, address: String, busy: Int, writes: String) {
        self.version = version
        self.address = address
        self.busy = busy
        self.writes = writes
    }

    /// Nil if it cannot be read: whoever has written it is no replica.
    init?(_ data: [UInt8]) {
        do {
            self = try Self.codec.decode(data)
        } catch {
            return nil
        }
    }

    var description: String { "version \(version), \(busy) under way, at \(address)" }
}

/// How all replicas of a service are to run.
struct ServiceConfiguration: Codable {
    /// The form of the data that the service takes.
    var reads: String
    /// Which service takes the results.
    var next: String?
}

extension GatewaySystem {
    /// Does calculations for the gateway, until it is cancelled.
    func runReplica(
        _ number: String, of service: String, version: String,
        on address: NetworkAddress = .loopback
    ) async throws {
        // Its own configuration, and that of another service, once they are there.
        let own = try await configuration(of: service).whenStored().value
        var writes = "text"
        if let next = own.next {
            writes = try await configuration(of: next).whenStored().value.reads
        }

        let busy = Newest(0)
        try await withAnswers(on: address) { calculation in
            busy.withLock { $0 += 1 }
            defer { busy.withLock { $0 -= 1 } }
            return try await resume(calculation)
        } _: { [writes] address in
            let status = { @Sendable in
                let status = ReplicaStatus(
                    version: version, address: address, busy: busy.value, writes: writes)
                return String(decoding: try ReplicaStatus.codec.encode(status), as: UTF8.self)
            }
            let first = try status()
            try await group(of: service).withMembership(number, first, whenTaken: .wait) { me in
                // Written when it is another, and no more than four times a second.
                try await me.publish(every: .milliseconds(250), status)
            }
        }
    }
}
