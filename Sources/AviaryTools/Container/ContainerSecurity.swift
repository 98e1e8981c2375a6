import AviaryConfiguration
import AviaryText
import AviaryWire

/// The `zoo.cfg` settings and the JAAS file that are derived from a container's TLS and password
/// variables.
struct ContainerSecurity {
    private(set) var settings: [String: String] = [:]
    /// The JAAS file's text; empty if nobody logs in by SASL.
    private(set) var jaas = ""

    static let jaasKey = "java.security.auth.login.config"
    static let superuserVariable = "AVIARY_SUPERUSER_PASSWORD"
    static let superuserKey = "DigestAuthenticationProvider.superDigest"
    static let algorithmKey = "DigestAuthenticationProvider.digestAlg"

    /// The prefixes of security-related `zoo.cfg` keys.
    private static let keyPrefixes = [
        "enforce.auth.", "sessionRequireClientSASLAuth", "ssl", "secureClientPort", "quorum.auth.",
        "authProvider.", "java.security.auth.", "sasl.", "DigestAuthenticationProvider.",
        "X509AuthenticationProvider.", "initialTree.", "admin.forceHttps", "admin.needClientAuth",
        "console.readOnly", "admin.nodeAccess", "administrators", "metricsProvider.ssl.",
        "acl.inherit", "sessionSecret.", "blockedIdentities",
    ]

    init() {}

    static func isSecurityKey(_ key: String) -> Bool { keyPrefixes.contains { key.hasPrefix($0) } }

    /// The variable that sets a key of `settings`.
    func variable(for key: String) -> String {
        if key == Self.superuserKey { return Self.superuserVariable }
        if key == "sslQuorum" || key.hasPrefix("ssl.quorum.") { return "ZOO_TLS_QUORUM_ENABLE" }
        if key == "secureClientPort" || key.hasPrefix("ssl.") { return "ZOO_TLS_CLIENT_ENABLE" }
        let isForMembers = key.hasPrefix("quorum.") || settings["authProvider.1"] == nil
        return isForMembers ? "ZOO_ENABLE_QUORUM_AUTH" : "ZOO_ENABLE_AUTH"
    }

    /// - Parameter digestAlgorithm: the value of `DigestAuthenticationProvider.digestAlg`, if it is set.
    init(_ variables: inout ContainerVariables, jaasFile: String, digestAlgorithm: String?) throws {
        if try variables.flag("ZOO_FIPS_MODE") == true {
            throw ContainerError(
                "ZOO_FIPS_MODE=yes is not supported: Aviary's cryptography is not FIPS validated")
        }
        let port = try variables.text("ZOO_TLS_PORT_NUMBER") ?? "3181"
        if try readTLS(
            &variables, "ZOO_TLS_CLIENT", clientAuth: "ZOO_TLS_CLIENT_AUTH", prefix: "ssl.")
        {
            settings["secureClientPort"] = port
        }
        if try readTLS(
            &variables, "ZOO_TLS_QUORUM", clientAuth: "ZOO_TLS_QUORUM_CLIENT_AUTH",
            prefix: "ssl.quorum.")
        {
            settings["sslQuorum"] = "true"
        }
        try readClientLogins(&variables)
        try readMemberLogins(&variables)
        if !jaas.isEmpty { settings[Self.jaasKey] = jaasFile }
        if let password = try variables.text(Self.superuserVariable) {
            let algorithm =
                digestAlgorithm.flatMap { DigestAlgorithm(rawValue: $0.uppercased()) } ?? .sha1
            let hash = algorithm.hash(Array("\(SuperPassword.user):\(password)".utf8))
            settings[Self.superuserKey] =
                "\(SuperPassword.user):\(Base64.encode(hash))"
        }
    }

    /// - Returns: whether TLS is enabled for `side` (client or quorum connections).
    private mutating func readTLS(
        _ variables: inout ContainerVariables, _ side: String, clientAuth: String, prefix: String
    ) throws -> Bool {
        var keys = [(name: clientAuth, key: "clientAuth")]
        for (name, store) in [("KEYSTORE", "keyStore"), ("TRUSTSTORE", "trustStore")] {
            keys += [
                ("\(side)_\(name)_FILE", "\(store).location"),
                ("\(side)_\(name)_PASSWORD", "\(store).password"),
            ]
            // The format is detected from the contents.
            variables.skip(["\(side)_\(name)_TYPE"])
        }
        guard try variables.flag("\(side)_ENABLE") == true else {
            try variables.skip(keys.map(\.name), without: "\(side)_ENABLE")
            return false
        }
        for (name, key) in keys { settings[prefix + key] = try variables.text(name) }
        return true
    }

    private mutating func readClientLogins(_ variables: inout ContainerVariables) throws {
        // These two variables are the credentials for Bitnami's zkCli.sh; the server does not use
        // them.
        variables.skip(["ZOO_CLIENT_USER", "ZOO_CLIENT_PASSWORD"])
        guard try variables.flag("ZOO_ENABLE_AUTH") == true else {
            try variables.skip(
                ["ZOO_SERVER_USERS", "ZOO_SERVER_PASSWORDS"], without: "ZOO_ENABLE_AUTH")
            if try variables.flag("ALLOW_ANONYMOUS_LOGIN") != false { return }
            throw ContainerError(
                "ALLOW_ANONYMOUS_LOGIN=no needs ZOO_ENABLE_AUTH=yes, with users and passwords")
        }
        let users = try Self.users(&variables, "ZOO_SERVER")
        addSection("Server", users.map { ("user_\($0.name)", $0.password) })
        settings["authProvider.1"] = SecurityConfiguration.Provider.sasl.rawValue
        settings["initialTree.saslOwners"] = users.map(\.name).joined(separator: ",")
    }

    private mutating func readMemberLogins(_ variables: inout ContainerVariables) throws {
        let learner = ["ZOO_QUORUM_LEARNER_USER", "ZOO_QUORUM_LEARNER_PASSWORD"]
        guard try variables.flag("ZOO_ENABLE_QUORUM_AUTH") == true else {
            return try variables.skip(
                learner + ["ZOO_QUORUM_SERVER_USERS", "ZOO_QUORUM_SERVER_PASSWORDS"],
                without: "ZOO_ENABLE_QUORUM_AUTH")
        }
        guard let user = try variables.text(learner[0]),
            let password = try variables.text(learner[1])
        else {
            throw ContainerError("ZOO_ENABLE_QUORUM_AUTH=yes needs \(learner[0]) and \(learner[1])")
        }
        addSection("QuorumLearner", [("username", user), ("password", password)])
        addSection(
            "QuorumServer",
            try Self.users(&variables, "ZOO_QUORUM_SERVER").map { ("user_\($0.name)", $0.password) }
        )
        for key in ["enableSasl", "learnerRequireSasl", "serverRequireSasl"] {
            settings["quorum.auth.\(key)"] = "true"
        }
    }

    static func users(_ variables: inout ContainerVariables, _ prefix: String) throws -> [(
        name: String, password: String
    )] {
        let names = try variables.list("\(prefix)_USERS")
        let passwords = try variables.list("\(prefix)_PASSWORDS")
        guard !names.isEmpty, names.count == passwords.count else {
            throw ContainerError(
                "\(prefix)_USERS has \(names.count) names and \(prefix)_PASSWORDS \(passwords.count) "
                    + "passwords; list at least one user, and one password for each, separated by commas"
            )
        }
        return Array(zip(names, passwords))
    }

    private mutating func addSection(_ name: String, _ options: [(name: String, value: String)]) {
        let escapes: [Unicode.Scalar: String] = ["\\": "\\\\", "\"": "\\\""]
        func quoted(_ text: String) -> String {
            "\"" + text.unicodeScalars.map { escapes[$0] ?? String($0) }.joined() + "\""
        }
        jaas += "\(name) {\n    org.apache.zookeeper.server.auth.DigestLoginModule required"
        for (name, value) in options {
            jaas += "\n    \(quoted(name))=\(quoted(value.replacing("${", with: "${$}{")))"
        }
        jaas += ";\n};\n"
    }
}
