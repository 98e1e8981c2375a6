package import ArgumentParser
import AviaryClient
import AviarySystem

/// The options of a command that opens a session and can log in.
package struct AuthenticatedServers: ParsableArguments {
    @OptionGroup package var servers: ServerOptions

    @Option(
        help: ArgumentHelp(
            "The login, as in addauth. Defaults to AVIARY_AUTH.",
            valueName: "scheme:credential"))
    var auth: String?

    package init() {}

    /// The server options, including the login credentials.
    package func options() throws -> ServerOptions {
        var options = servers
        options.credentials = try credentials()
        return options
    }

    private func credentials() throws -> [AuthCredential] {
        guard let text = auth ?? Environment[setting: "AVIARY_AUTH"] else { return [] }
        let origin = auth == nil ? "AVIARY_AUTH" : "--auth"
        let parts = text.split(separator: ":", maxSplits: 1)
        guard parts.count == 2 else {
            throw ValidationError("write \(origin) as scheme:credential, as in digest:super:secret")
        }
        if parts[0] == "sasl" {
            throw ToolExit.found(
                "\(origin) cannot log in with SASL; use --sasl-user and --sasl-password-file")
        }
        var login = AuthCredential(scheme: String(parts[0]), credential: Array(parts[1].utf8))
        login.origin = origin
        return [login]
    }
}
