package import AviaryConfiguration
package import AviaryWire

/// The users and passwords for SASL DIGEST-MD5.
package enum SASLUsers {
    /// Parses one `user:password` per line, ignoring trailing whitespace, blank lines and lines
    /// that begin with `#`.
    ///
    /// - Parameter file: the file name for error messages.
    package static func parse(
        lines text: String, file: String, warn: (String) -> Void = { _ in }
    ) throws(ConfigurationError) -> [ByteString: ByteString] {
        var passwords: [ByteString: ByteString] = [:]
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (index, line) in lines.enumerated() {
            if line.allSatisfy(\.isWhitespace) || line.first == "#" { continue }
            let parts = line.withoutBlanksAtEnd.split(
                separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2, !parts[0].isEmpty, !parts[1].isEmpty else {
                throw ConfigurationError(
                    file: file, line: index + 1,
                    reason: "is not a user and a password; write it as in bob:secret")
            }
            if let doubt = doubt(aboutUser: parts[0], password: parts[1]) {
                warn("\(file):\(index + 1): \(doubt); the line is taken literally")
            }
            let user = ByteString(String(parts[0]))
            guard passwords.updateValue(ByteString(String(parts[1])), forKey: user) == nil else {
                throw ConfigurationError(
                    file: file, line: index + 1,
                    reason: "names \(parts[0]) for the second time; remove one")
            }
        }
        return try nonEmpty(passwords, file)
    }

    /// Such a password may be meant, so it is not an error.
    private static func doubt(aboutUser user: Substring, password: Substring) -> String? {
        if [user.first, password.first].contains(where: { $0.map("\"'“‘".contains) == true }) {
            return "quotes count as part of the user or password"
        }
        if password.contains(/\s(#|\/\/|;)/) { return "a comment needs a line of its own" }
        let hasSpace = [user.first, user.last, password.first].contains { $0?.isWhitespace == true }
        return hasSpace ? "spaces count as part of the user or password" : nil
    }

    /// Reads the users of one section of a JAAS file: the `user_NAME="PASSWORD"` options of its
    /// password modules. Later options override earlier ones. A Kerberos-only section has no users.
    ///
    /// Source: SaslServerCallbackHandler and SaslQuorumServerCallbackHandler, ZooKeeper 3.9.5.
    ///
    /// - Parameters:
    ///   - properties: the values for `${name}`.
    ///   - isForMembers: if true, passwords are read only from a `DigestLoginModule`.
    package static func parse(
        jaas text: String, section: String, file: String, properties: [String: String] = [:],
        isForMembers: Bool = false
    ) throws(ConfigurationError) -> [ByteString: ByteString] {
        if let modules = try LoginModule.all(in: section, jaas: text, file: file) {
            let hasKerberos = modules.contains { $0.name == KerberosLogin.module }
            let known = isForMembers || hasKerberos ? [digestModule] : [digestModule, kafkaModule]
            let options = modules.filter { known.contains($0.name) }.flatMap(\.options)
            var passwords: [ByteString: ByteString] = [:]
            for (name, value) in options where name.hasPrefix("user_") {
                passwords[ByteString(String(name.trimmingPrefix("user_")))] = ByteString(
                    try LoginModule.expand(value, properties, section: section, file: file))
            }
            if hasKerberos, !modules.contains(where: { $0.name == digestModule }) { return [:] }
            // With no passwords, report an unknown login module first: that is the likelier
            // mistake.
            if passwords.isEmpty { _ = try digestLogin(of: modules, section, file) }
            return try nonEmpty(passwords, file)
        }
        throw ConfigurationError(
            file: file, line: nil,
            reason: "has no section \(section); write one as in \(section) { "
                + "\(digestModule) required user_bob=\"secret\"; };")
    }

    package struct Login: Hashable, Sendable {
        package let user: String
        package let password: String
    }

    /// Reads the credentials that a server logs in with: `username` and `password` of its
    /// `DigestLoginModule`.
    package static func login(
        jaas text: String, section: String, file: String, properties: [String: String] = [:]
    ) throws(ConfigurationError) -> Login {
        let example =
            "\(section) { \(digestModule) required username=\"member\" password=\"secret\"; };"
        guard let modules = try LoginModule.all(in: section, jaas: text, file: file) else {
            throw ConfigurationError(
                file: file, line: nil,
                reason: "has no section \(section); write one as in \(example)")
        }
        let options = try digestLogin(of: modules, section, file).options
        func option(_ name: String) throws(ConfigurationError) -> String {
            let value = options.last { $0.name == name }?.value ?? ""
            return try LoginModule.expand(value, properties, section: section, file: file)
        }
        let (user, password) = (try option("username"), try option("password"))
        if user.isEmpty || password.isEmpty {
            throw ConfigurationError(
                file: file, line: nil,
                reason:
                    "has no username or no password in its section \(section); write them as in "
                    + example)
        }
        return Login(user: user, password: password)
    }

    /// Whether a JAAS file has this section; a client-only file does not.
    static func has(
        section: String, jaas text: String, file: String
    ) throws(ConfigurationError) -> Bool {
        try LoginModule.all(in: section, jaas: text, file: file) != nil
    }

    private static let digestModule = "org.apache.zookeeper.server.auth.DigestLoginModule"
    private static let kafkaModule = "org.apache.kafka.common.security.plain.PlainLoginModule"

    private static func digestLogin(
        of modules: [LoginModule], _ section: String, _ file: String
    ) throws(ConfigurationError) -> LoginModule {
        guard let module = modules.first(where: { $0.name == digestModule }) else {
            let names = modules.map(\.name).joined(separator: ", ")
            throw ConfigurationError(
                file: file, line: nil,
                reason: "has \(names.isEmpty ? "nothing" : names) in its section \(section), and "
                    + "Aviary knows only \(digestModule) and \(KerberosLogin.module)")
        }
        return module
    }

    private static func nonEmpty(
        _ passwords: [ByteString: ByteString], _ file: String
    ) throws(ConfigurationError) -> [ByteString: ByteString] {
        if passwords.isEmpty {
            throw ConfigurationError(
                file: file, line: nil,
                reason: "names no user, so nobody could authenticate; add one, or take the key out")
        }
        return passwords
    }
}

extension Substring {
    fileprivate var withoutBlanksAtEnd: Substring {
        var shorter = self
        while shorter.last?.isWhitespace == true { shorter.removeLast() }
        return shorter
    }
}
