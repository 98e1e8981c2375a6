import ArgumentParser
package import AviaryClient
import AviaryConfiguration
import AviaryDigests
import AviarySystem
import AviaryTLS

/// The TLS options of every command that connects, and the default servers that follow from them.
///
/// Options override environment variables, and options for individual files override a client
/// directory. A directory or properties file named by an option describes the whole connection, so
/// environment variables are then ignored.
package struct ClientEncryption: ParsableArguments {
    @Option(
        name: .customLong("client-dir"),
        help: ArgumentHelp(
            "A client's directory from `aviary init`, with servers, CA and certificate. "
                + "Defaults to AVIARY_CLIENT_DIR.",
            valueName: "directory"), completion: .directory)
    var clientDirectory: String?

    @Option(
        name: .customLong("ca"),
        help: ArgumentHelp(
            "Connect with TLS, and trust this CA. Defaults to AVIARY_CA.", valueName: "file"),
        completion: .file())
    var authorities: String?

    @Option(
        name: .customLong("cert"),
        help: ArgumentHelp(
            "Connect with TLS and this client certificate. Its private key is in the same file, in "
                + "NAME.key beside NAME.crt, or in --key. Defaults to AVIARY_CERT.",
            valueName: "file"), completion: .file())
    var identity: String?

    @Option(
        help: ArgumentHelp(
            "A PEM file with the private key of --cert. Defaults to AVIARY_KEY.", valueName: "file"),
        completion: .file())
    var key: String?

    @Option(
        help: ArgumentHelp(
            "A file with the password of the private key or key store. Defaults to the password "
                + "in AVIARY_KEY_PASSWORD.", valueName: "file"), completion: .file())
    var keyPasswordFile: String?

    @Option(
        name: [
            .customLong("client-configuration"),
            .customLong("client-configuration", withSingleDash: true),
        ],
        help: ArgumentHelp(
            "A Java client's properties file, of which the TLS settings are used.",
            valueName: "file"), completion: .file())
    var clientConfiguration: String?

    package init() {}

    /// The client directory from the option or the environment; nil if there is none.
    package var directoryPath: String? { directory?.path }

    // MARK: Servers

    /// The connect string: `given`, or else `AVIARY_SERVER`, the client directory's servers or
    /// `host`, in that order. With a client directory, hosts without a port get the directory's
    /// secure port.
    package func servers(_ given: String?, defaultHost host: String = "localhost") -> String {
        let recorded = directory?.servers
        let text = given ?? variable("AVIARY_SERVER") ?? recorded
        guard directory != nil else {
            return text ?? "\(host):\(ConnectString.defaultPort)"
        }
        return Self.withSecurePorts(text ?? host, like: recorded)
    }

    /// Adds the secure port to hosts that have no port. An invalid connect string is returned
    /// unchanged, so that the client reports the error.
    private static func withSecurePorts(_ text: String, like recorded: String?) -> String {
        guard let parsed = try? ConnectString(text), !parsed.hosts[0].isSocket else { return text }
        let known = recorded.flatMap { try? ConnectString($0) }?.hosts ?? []
        let written = text.prefix { $0 != "/" }.filter { !$0.isWhitespace }.split(separator: ",")
        let hosts = zip(parsed.hosts, written).map { host, written in
            if written.contains(":"), written.last?.isNumber == true { return host }
            let model = known.first { $0.name == host.name } ?? known.first
            return Host(
                name: host.name, port: model?.port ?? EncryptionConfiguration.usualSecurePort)
        }
        return hosts.map(\.description).joined(separator: ",") + text.drop { $0 != "/" }
    }

    // MARK: TLS

    /// The TLS settings; nil if connections are not encrypted.
    ///
    /// - Throws: an exit code, after printing the reason, if a file cannot be used.
    package func tls() throws -> ClientTLS? {
        let keyFile = key ?? (identity == nil ? variable("AVIARY_KEY") : nil)
        let keys: TLSKeys
        do throws(ConfigurationError) {
            let properties = try properties()
            if caFile ?? certificateFile ?? keyFile == nil, try !properties.isSecure() {
                return nil
            }
            keys = properties.keys
        } catch {
            throw ToolExit.unusable(error.description)
        }
        var tls = ClientTLS(authorities: source(keys.trustStore), identity: source(keys.keyStore))
        tls.checksHost = keys.hostnameVerification
        tls.identity?.store.keyPath = keys.keyStore.keyLocation.map(locate)
        if let caFile { tls.authorities = .file(caFile) }
        if let certificateFile { tls.identity = .file(certificateFile) }
        if let keyFile {
            if tls.identity == nil { throw ToolExit.unusable("--key needs --cert") }
            tls.identity?.store.keyPath = keyFile
        }
        if let keyPasswordFile { tls.identity?.store.passwordPath = keyPasswordFile }
        if tls.identity?.store.password == nil {
            tls.identity?.store.password = Environment[setting: "AVIARY_KEY_PASSWORD"].map(
                Secret.init)
        }
        tls.origin = tls.identity.map { "\($0.store.path) (\(certificateOrigin))" }
        return tls
    }

    private var certificateOrigin: String {
        if certificateFile != nil { return identity == nil ? "AVIARY_CERT" : "--cert" }
        if clientConfiguration != nil { return "--client-configuration" }
        if directory == nil { return ClientProperties.variable }
        return clientDirectory == nil ? "AVIARY_CLIENT_DIR" : "--client-dir"
    }

    private var caFile: String? { authorities ?? variable("AVIARY_CA") }
    private var certificateFile: String? { identity ?? variable("AVIARY_CERT") }

    private var directory: ClientDirectory? {
        (clientDirectory ?? variable("AVIARY_CLIENT_DIR")).map(ClientDirectory.init)
    }

    private func variable(_ name: String) -> String? {
        clientDirectory ?? clientConfiguration == nil ? Environment[setting: name] : nil
    }

    private func properties() throws(ConfigurationError) -> ClientProperties {
        let flags = Environment[ClientProperties.variable] ?? ""
        guard let file = clientConfiguration ?? directory?.propertiesFile else {
            return try ClientProperties(nil, file: "", flags: flags)
        }
        let text: String
        do throws(TextFileError) {
            text = try readTextFile(file, mayBeLatin1: true)
        } catch {
            let advice =
                clientConfiguration == nil
                ? "; name a client's directory from aviary init, such as orders/clients/admin" : ""
            throw ConfigurationError(file: file, line: nil, reason: error.reason + advice)
        }
        return try ClientProperties(text, file: file, flags: flags)
    }

    private func source(_ store: TLSKeys.Store) -> ClientTLS.Source? {
        store.location.map {
            .file(
                locate($0), password: store.password?.exposed,
                passwordFile: store.passwordPath.map(locate))
        }
    }

    /// Resolves a file named in the properties. Java looks only in the working directory.
    private func locate(_ file: String) -> String {
        guard let clientConfiguration else { return directory?.locate(file) ?? file }
        guard !file.hasPrefix("/"), !Files.exists(file) else { return file }
        return Files.directoryPrefix(of: clientConfiguration) + file
    }
}

extension Environment {
    /// A variable's value; an empty value counts as not set.
    static subscript(setting name: String) -> String? {
        self[name].flatMap { $0.isEmpty ? nil : $0 }
    }
}
