/// An entry of a section in a JAAS file.
///
/// Source: javax.security.auth.login.Configuration, Java 17.
package struct LoginModule {
    /// The Java class.
    package var name: String
    package var options: [(name: String, value: String)] = []

    /// The modules of a section; nil if there is no such section.
    package static func all(
        in section: String, jaas text: String, file: String
    ) throws(ConfigurationError) -> [LoginModule]? {
        var tokens = JAASTokens(text, file: file)
        while let name = try tokens.next() {
            try tokens.expect("{")
            let modules = try readModules(&tokens)
            if name.text == section { return modules }
        }
        return nil
    }

    /// Reads through the section's closing `};`.
    private static func readModules(
        _ tokens: inout JAASTokens
    ) throws(ConfigurationError) -> [LoginModule] {
        var modules: [LoginModule] = []
        while let first = try tokens.next() {
            if first.text == "}" && !first.isQuoted {
                try tokens.expect(";")
                return modules
            }
            var module = LoginModule(name: first.text)
            // Skip the control flag, such as `required`, which is irrelevant to a server.
            _ = try tokens.next()
            while let option = try tokens.next(), option.text != ";" || option.isQuoted {
                try tokens.expect("=")
                guard let value = try tokens.next() else { break }
                module.options.append((name: option.text, value: value.text))
            }
            modules.append(module)
        }
        throw tokens.error("ends in the middle of a section; close it with };")
    }
}
