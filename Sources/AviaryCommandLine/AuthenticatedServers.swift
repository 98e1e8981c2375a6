import ArgumentParser
import AviaryClient
import AviarySystem

/// The servers, and who asks them.
package struct AuthenticatedServers: ParsableArguments {
    @OptionGroup var servers: ServerOptions

    @Option(
        help: ArgumentHelp(
            "The login, as in addauth. Defaults to AVIARY_AUTH.",
            valueName: "scheme:credential"))
    var auth: String?

    package init() {}

    /// The servers as they are asked by that one.
    package func options() throws -> ServerOptions {
        var options = servers
        options.credentials = try credentials()
        return options
    }

    private func credentials() throws -> [AuthCredential] {
        let variable = Environment["AVIARY_AUTH"]
        guard let text = auth ?? (variable == "" ? nil : variable) else { return [] }
        let parts = text.split(separator: ":", maxSplits: 1)
        guard parts.count == 2 else {
            throw ValidationError("write --auth as scheme:credential, as in digest:super:secret")
        }
        return [AuthCredential(scheme: String(parts[0]), credential: Array(parts[1].utf8))]
    }
}
