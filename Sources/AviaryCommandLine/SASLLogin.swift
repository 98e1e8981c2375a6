package import AviaryClient
import AviaryConfiguration
import AviarySystem

/// How a command logs in with SASL, if at all.
package struct SASLLogin: Sendable {
    var kerberos: KerberosCredential?
    var password: SASLCredential?

    package static let anonymous = SASLLogin()
}

extension ClientConfiguration {
    package var hasLogin: Bool { !credentials.isEmpty || kerberos != nil || sasl != nil }

    package mutating func use(_ login: SASLLogin) {
        (kerberos, sasl) = (login.kerberos, login.password)
    }
}

/// The sources of a DIGEST-MD5 login.
extension SASLCredential {
    /// From a command's options, or Aviary's variables.
    init?(user: String?, passwordFile: String?) throws {
        let source = user == nil ? "AVIARY_SASL_USER" : "--sasl-user"
        guard let user = user ?? Environment[setting: "AVIARY_SASL_USER"] else {
            if passwordFile == nil { return nil }
            throw ToolExit.unusable("--sasl-password-file needs --sasl-user")
        }
        guard
            let password = try passwordFile.map(Self.line)
                ?? Environment[setting: "AVIARY_SASL_PASSWORD"]
        else {
            throw ToolExit.unusable(
                "the SASL user needs --sasl-password-file, or AVIARY_SASL_PASSWORD; the user is from \(source)"
            )
        }
        self.init(user: user, password: password)
        let isPadded = [password.first, password.last].contains { $0?.isWhitespace == true }
        origin =
            (passwordFile ?? "AVIARY_SASL_PASSWORD")
            + (isPadded ? ", whose password begins or ends with a space" : "")
    }

    /// From the client's section of the JAAS file that these Java properties name.
    init?(jaasOf properties: [String: String], from variable: String) {
        let section = properties["zookeeper.sasl.clientconfig"] ?? "Client"
        guard
            let file = properties["java.security.auth.login.config"].map(LoginModule.path(ofFile:)),
            let text = try? readTextFile(file)
        else { return nil }
        do {
            let options =
                try LoginModule.all(in: section, jaas: text, file: file)?.flatMap(\.options) ?? []
            let values = try ["username", "password"].compactMap { name in
                try options.last { $0.name == name }.map {
                    try LoginModule.expand($0.value, properties, section: section, file: file)
                }
            }
            guard values.count == 2 else { return nil }
            self.init(user: values[0], password: values[1])
            origin = "section \(section) of \(file) (\(variable))"
        } catch {
            writeToStandardError("aviary: \(error); continuing without it\n")
            return nil
        }
    }

    /// From the variables of Bitnami's image.
    static func ofImage() -> SASLCredential? {
        let values = ["ZOO_CLIENT_USER", "ZOO_CLIENT_PASSWORD"].compactMap { name in
            Environment[setting: "\(name)_FILE"].flatMap { try? line(of: $0) }
                ?? Environment[setting: name]
        }
        guard values.count == 2 else { return nil }
        var login = SASLCredential(user: values[0], password: values[1])
        login.origin = "ZOO_CLIENT_USER"
        return login
    }

    /// From the JAAS file of Kafka's tools. Scripts written for 0.5.0 may have an outdated one.
    static func ofKafka() -> SASLCredential? {
        let properties = KerberosLogin.properties(from: ["KAFKA_OPTS"])
        if properties["zookeeper.sasl.client"]?.lowercased() == "false" { return nil }
        var login = SASLCredential(jaasOf: properties, from: "KAFKA_OPTS")
        login?.isTentative = true
        return login
    }

    private static func line(of file: String) throws -> String {
        let lines: [Substring]
        do throws(TextFileError) {
            lines = try readTextFile(file).split(whereSeparator: \.isNewline).filter {
                !$0.allSatisfy(\.isWhitespace)
            }
        } catch {
            throw ToolExit.unusable("\(file): \(error.reason)")
        }
        guard lines.count == 1 else {
            throw ToolExit.unusable("\(file) must have exactly one line")
        }
        return String(lines[0])
    }
}
