import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryText
import AviaryWire
import Zab

/// Instructions for moving the client ports from the member lines to `clientPort`.
///
/// They belong before the first client changes to TLS: Curator keeps the addresses that it has read
/// in the lines, even after the lines have lost them.
struct ClientPortMove {
    private let listed: EnsembleConfiguration
    private let configuration: ServerConfiguration

    /// Nil if no line names a client port.
    init?(_ configuration: ServerConfiguration) {
        guard let listed = configuration.ensemble ?? configuration.listedEnsemble,
            listed.members.contains(where: { $0.clientAddress != nil })
        else { return nil }
        self.listed = listed
        self.configuration = configuration
    }

    /// Paragraphs of Markdown, with a blank line at the end.
    var text: String {
        let isReconfigured = configuration.ensemble != nil && configuration.core.reconfigEnabled
        let parts = isReconfigured ? [reconfiguration, keys] : [keys, replacement]
        return """
            The member lines name the plaintext port. Curator connects to the ports in those lines even with TLS, and the
            last step closes them. So first move the port out of the lines. Restart no server until the end of this step.

            \(parts.joined(separator: "\n\n"))


            """
    }

    /// A host in a line limits where the server listens, so it moves along with the port.
    private var keys: String {
        let servers = listed.members.compactMap { member in
            member.clientAddress.map { address in
                let isEverywhere = HostText.isWildcard(canonical: address.host)
                let host = isEverywhere ? "" : "\nclientPortAddress=\(address.host)"
                return (id: member.id, lines: "clientPort=\(address.port)\(host)")
            }
        }
        if servers.count == listed.members.count, Set(servers.map(\.lines)).count == 1 {
            return "Add to the `zoo.cfg` of every server:\n\n\(Self.block(servers[0].lines))"
        }
        return servers.map { "Add to the `zoo.cfg` of server \($0.id):\n\n\(Self.block($0.lines))" }
            .joined(separator: "\n\n")
    }

    private var replacement: String {
        let file =
            configuration.dynamicConfigFile == nil ? "`zoo.cfg`" : "dynamic configuration file"
        let members = lines.filter { $0.hasPrefix("server.") }.joined(separator: "\n")
        return
            "In every server's \(file), replace the `server.` lines with these:\n\n\(Self.block(members))"
    }

    /// This must precede `keys`, or the reconfiguration may delete them from the files.
    private var reconfiguration: String {
        let members = Words.forShell(lines.joined(separator: ","))
        return """
            Check that `aviary shell config` lists the same members as the next command. Run that as the superuser, with
            the `version` that `config` has printed:

            ```sh
            aviary shell reconfig -v VERSION -members \(members)
            ```

            Edit the files only after that command, because it can delete `clientPort` from them. Do so at once: a server
            that starts without the key has no plaintext port. If a `zoo.cfg` still has `server.` lines, take the port out
            of those too.
            """
    }

    /// The members without their client ports, and their groups.
    private var lines: [String] {
        let members = listed.members.map { $0.with(clientAddress: nil) }
        return EnsembleConfiguration(
            members: members, groups: listed.groups, weights: listed.weights
        )
        .text.description.split(separator: "\n").map(String.init)
        .filter { !$0.hasPrefix("version=") }
    }

    private static func block(_ lines: String) -> String { "```properties\n\(lines)\n```" }
}
