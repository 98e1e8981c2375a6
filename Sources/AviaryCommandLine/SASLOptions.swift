import ArgumentParser
import AviaryClient
import AviaryConfiguration
import AviarySystem

/// The SASL options of every command that opens a session. Without them, the JAAS section that
/// `CLIENT_JVMFLAGS` names applies, as in zkCli.sh.
package struct SASLOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Log in with SASL DIGEST-MD5 as this user. Defaults to AVIARY_SASL_USER.",
            valueName: "name"))
    var saslUser: String?

    @Option(
        help: ArgumentHelp(
            "A file with that user's password. Defaults to the password in AVIARY_SASL_PASSWORD.",
            valueName: "file"),
        completion: .file())
    var saslPasswordFile: String?

    @Flag(name: .customLong("kerberos"), help: "Log in with the Kerberos tickets of kinit.")
    var usesTicketCache = false

    @Option(
        help: ArgumentHelp("Log in with Kerberos, with a key from this keytab.", valueName: "file"),
        completion: .file())
    var keytab: String?

    @Option(
        help: ArgumentHelp(
            "Log in with Kerberos as this principal. Defaults to the first in the keytab or cache.",
            valueName: "name"))
    var principal: String?

    @Option(
        help: ArgumentHelp(
            "Log in with Kerberos to this service. (default: zookeeper/_HOST)", valueName: "name"))
    var serverPrincipal: String?

    package init() {}

    /// Options override Aviary's variables, those the JAAS section, and that the image's variables.
    ///
    /// - Throws: an exit code, after printing the reason, if a file cannot be used.
    package func login() throws -> SASLLogin {
        let asksForKerberos = usesTicketCache || keytab ?? principal ?? serverPrincipal != nil
        if asksForKerberos, saslUser ?? saslPasswordFile != nil {
            throw ToolExit.unusable("log in either with Kerberos or with --sasl-user")
        }
        if !asksForKerberos,
            let named = try SASLCredential(user: saslUser, passwordFile: saslPasswordFile)
        {
            return SASLLogin(password: named)
        }
        let properties = KerberosLogin.properties(from: [ClientProperties.variable])
        if let kerberos = try credential(properties) { return SASLLogin(kerberos: kerberos) }
        if properties["zookeeper.sasl.client"]?.lowercased() == "false" { return SASLLogin() }
        var inherited =
            SASLCredential(jaasOf: properties, from: ClientProperties.variable) ?? .ofImage()
            ?? .ofKafka()
        // These sources may be meant for another ensemble.
        inherited?.isOptional = true
        return SASLLogin(password: inherited)
    }

    private func credential(_ properties: [String: String]) throws -> KerberosCredential? {
        guard var credential = try login(properties) else { return nil }
        let service = properties["zookeeper.sasl.client.username"] ?? "zookeeper"
        let realm = properties["zookeeper.server.realm"].map { "@\($0)" } ?? ""
        credential.serverPrincipal =
            serverPrincipal ?? properties["zookeeper.server.principal"]
            ?? "\(service)/_HOST\(realm)"
        if let file = properties["java.security.krb5.conf"], Environment["KRB5_CONFIG"] != file {
            KerberosCredential.useConfiguration(
                file: try existing(file, from: ClientProperties.variable))
        }
        return credential
    }

    private func login(_ properties: [String: String]) throws -> KerberosCredential? {
        var credential = KerberosCredential.ticketCache(principal: principal)
        let origin: String
        if let keytab {
            origin = "--keytab"
            credential = .keytab(try existing(keytab, from: origin), principal: principal)
        } else if usesTicketCache {
            origin = "--kerberos"
        } else if let (login, place) = try jaasLogin(properties) {
            let principal = principal ?? login.principal
            origin = place
            credential =
                login.prefersKeytab
                ? .keytab(try existing(login.keytab, from: origin), principal: principal)
                : .ticketCache(login.ticketCache, principal: principal)
        } else {
            if principal ?? serverPrincipal == nil { return nil }
            origin = principal == nil ? "--server-principal" : "--principal"
        }
        credential.origin = origin
        return credential
    }

    /// Source: ZooKeeperSaslClient, ZooKeeper 3.9.5, which also continues if it cannot read the
    /// file.
    private func jaasLogin(_ properties: [String: String]) throws -> (
        KerberosLogin, origin: String
    )? {
        guard
            let file = properties["java.security.auth.login.config"].map(LoginModule.path(ofFile:)),
            properties["zookeeper.sasl.client"]?.lowercased() != "false"
        else { return nil }
        let text: String
        do throws(TextFileError) {
            text = try readTextFile(file)
        } catch {
            writeToStandardError("aviary: \(file): \(error.reason); continuing without it\n")
            return nil
        }
        if let section = properties["zookeeper.sasl.clientconfig"],
            (try? LoginModule.all(in: section, jaas: text, file: file)) == nil
        {
            writeToStandardError(
                "aviary: \(file): cannot find section \(section), which zookeeper.sasl.clientconfig "
                    + "names; continuing without it\n")
        }
        guard text.contains(KerberosLogin.module) else { return nil }
        let section = properties["zookeeper.sasl.clientconfig"] ?? "Client"
        let origin = "section \(section) of \(file) (\(ClientProperties.variable))"
        do {
            let login: KerberosLogin? = try KerberosLogin(
                section: section, jaas: text, file: file, properties: properties)
            return login.map { ($0, origin) }
        } catch {
            throw ToolExit.unusable("\(error.description); the SASL login is from \(origin)")
        }
    }

    /// Checks that the file exists, because the Kerberos library does not report a missing file.
    private func existing(_ file: String, from origin: String) throws -> String {
        guard Files.exists(file) else {
            throw ToolExit.unusable("\(file): there is no such file; it is named by \(origin)")
        }
        return file
    }
}
