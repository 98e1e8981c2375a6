import Datapath
import Glibc
import MidoNetStorage
import Subprocess

/// A switch's `hardware_vtep` database, reached through `vtep-ctl`. Methods throw `DatapathError`.
struct SwitchDatabase {
    /// One command of `vtep-ctl`, with its options and arguments.
    typealias Command = [String]

    /// In the column `other_config` of the table `Global`.
    static let tokenKey = "midonet-token"
    private static let tcpPort = 6640
    private static let timeoutSeconds = 5
    private static let tokenDigits = 16
    private static let maximumOutputBytes = 256 << 20

    let managementAddress: String
    var program = Executable.name("vtep-ctl")

    private var server: String { "tcp:\(managementAddress):\(Self.tcpPort)" }

    /// The database compares tokens as text, so all have the same length.
    static func text(ofToken token: Int64) -> String {
        let digits = String(token, radix: 16)
        return String(repeating: "0", count: tokenDigits - digits.count) + digits
    }

    func read() async throws -> SwitchSnapshot {
        try SwitchSnapshot(await run(SwitchSnapshot.queries))
    }

    /// Throws if the switch would refuse a write, which would show that only by its timeout.
    func check(token: Int64, against stored: String?) throws {
        let own = Self.text(ofToken: token)
        guard let stored, own.utf8.lexicographicallyPrecedes(stored.utf8) else { return }
        throw DatapathError(
            description:
                "the switch refuses the token \(own), because it has \(stored.debugDescription); "
                + "make sure that no other cloud or VTEP controls this switch, and only then run "
                + "'vtep-ctl --db=\(server) remove Global . other_config \(Self.tokenKey)'")
    }

    /// Runs the commands as one transaction, unless the switch has seen a higher token.
    func write(_ commands: [Command], token: Int64) async throws {
        _ = try await run(Self.fence(token) + commands)
    }

    /// `wait-until` looks only at the copy in `vtep-ctl`. Because of `get`, the database itself refuses
    /// the transaction unless the column still equals that copy. `vtep-ctl` then starts again with a
    /// new copy, and waits in vain until its timeout.
    private static func fence(_ token: Int64) -> [Command] {
        let value = "\"\(text(ofToken: token))\""
        return [
            ["get", "Global", ".", "other_config"],
            // An absent key satisfies no comparison. `add` leaves a key that exists as it is.
            ["add", "Global", ".", "other_config", "\(tokenKey)=\(value)"],
            ["wait-until", "Global", ".", "other_config:\(tokenKey)<=\(value)"],
            ["set", "Global", ".", "other_config:\(tokenKey)=\(value)"],
        ]
    }

    private func run(_ commands: [Command]) async throws -> String {
        guard UInt32(ipv4: managementAddress) != nil else {
            throw DatapathError(
                description: "\(managementAddress.debugDescription) is not an IPv4 address")
        }
        let options = [
            "--db=\(server)", "--timeout=\(Self.timeoutSeconds)", "--format=json", "--verbose=off",
        ]

        let arguments = options + commands.flatMap { ["--"] + $0 }
        do {
            let result = try await Subprocess.run(
                program, arguments: Arguments(arguments),
                output: .string(limit: Self.maximumOutputBytes), error: .combinedWithOutput)
            try Task.checkCancellation()
            if let failure = failure(result.terminationStatus, output: result.standardOutput) {
                throw DatapathError(description: failure)
            }
            return result.standardOutput
        } catch let error as SubprocessError {
            try Task.checkCancellation()
            let reason =
                error.code == .executableNotFound
                ? "each cluster node needs the package openvswitch-vtep" : "\(error)"
            throw DatapathError(description: "cannot run vtep-ctl: \(reason)")
        }
    }

    /// Explains how `vtep-ctl` has ended; nil if it has succeeded.
    func failure(_ end: TerminationStatus, output: String) -> String? {
        let advice = "check that the switch is up, and that its database listens at that address"
        let message = output.split(separator: "\n").joined(separator: "; ")
        switch end {
        case .exited(0): return nil
        case .exited where message.contains("database connection failed"):
            // The parentheses are for a reason, which `vtep-ctl` does not always have.
            return "\(message.replacing(" ()", with: "")); \(advice)"
        case .exited: return message
        case .signaled(SIGALRM):
            return "\(server): timed out after \(Self.timeoutSeconds) s; \(advice)"
        case .signaled(let signal): return "vtep-ctl has ended with signal \(signal)"
        }
    }
}
