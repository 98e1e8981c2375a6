import ArgumentParser
package import AviaryClient
import AviaryConfiguration
import AviaryDigests
import AviarySystem
import AviaryTLS

/// Whether a command encrypts what it says to servers, and who it is to them.
package struct ClientEncryption: ParsableArguments {
    @Option(
        name: [.customLong("ca"), .customLong("ca", withSingleDash: true)],
        help: ArgumentHelp(
            "Connect with TLS to servers whose certificates these authorities have issued.",
            valueName: "file"), completion: .file())
    var authorities: String?

    @Option(
        name: [.customLong("cert"), .customLong("cert", withSingleDash: true)],
        help: ArgumentHelp(
            "Connect with TLS, and show this certificate; its private key is in the same file, in NAME.key "
                + "beside NAME.crt, or in --key.",
            valueName: "file"), completion: .file())
    var identity: String?

    @Option(
        help: ArgumentHelp("A PEM file with the private key of --cert.", valueName: "file"),
        completion: .file())
    var key: String?

    @Option(
        name: [
            .customLong("client-configuration"),
            .customLong("client-configuration", withSingleDash: true),
        ],
        help: ArgumentHelp(
            "A file with settings of Java's client, of which those about TLS count.",
            valueName: "file"), completion: .file())
    var clientConfiguration: String?

    package init() {}

    /// Nil: connections are not encrypted. Ends the program if a file cannot be used.
    package func tls() throws -> ClientTLS? {
        let flags = Environment[ClientProperties.variable]
        let keys: TLSKeys
        do throws(ConfigurationError) {
            let properties = try ClientProperties(
                try text(), file: clientConfiguration ?? "", flags: flags ?? "")
            if authorities ?? identity ?? key == nil, try !properties.isSecure() { return nil }
            keys = properties.keys
        } catch {
            throw ToolExit.unusable(error.description)
        }
        var tls = ClientTLS(
            authorities: keys.trustStoreLocation.map {
                .file(
                    $0, password: keys.trustStorePassword?.exposed,
                    passwordFile: keys.trustStorePasswordPath)
            },
            identity: keys.keyStoreLocation.map {
                .file(
                    $0, password: keys.keyStorePassword?.exposed,
                    passwordFile: keys.keyStorePasswordPath)
            })
        tls.checksHost = keys.hostnameVerification
        if let authorities { tls.authorities = .file(authorities) }
        if let identity { tls.identity = .file(identity) }
        if key != nil, tls.identity == nil { throw ToolExit.unusable("--key needs --cert") }
        tls.identity?.store.keyPath = key ?? (identity == nil ? keys.keyLocation : nil)
        return tls
    }

    private func text() throws(ConfigurationError) -> String? {
        guard let clientConfiguration else { return nil }
        do throws(TextFileError) {
            return try readTextFile(clientConfiguration, mayBeLatin1: true)
        } catch {
            throw ConfigurationError(file: clientConfiguration, line: nil, reason: error.reason)
        }
    }
}
