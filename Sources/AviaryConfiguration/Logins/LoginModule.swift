import AviarySystem
import AviaryText
import AviaryWire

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

    /// The path in `java.security.auth.login.config`. Java also takes a URL, and a leading `=` to
    /// ignore its other login files.
    package static func path(ofFile value: String) -> String {
        let text = value.trimmingPrefix("=")
        guard let scheme = ["file://localhost/", "file:///", "file:/"].first(where: text.hasPrefix)
        else {
            return String(text.trimmingPrefix("file:"))
        }
        return text.dropFirst(scheme.count - 1).percentDecoded
    }

    /// Replaces each `${name}` in a value. As an extension to Java's syntax, `${$}` is a dollar
    /// sign.
    ///
    /// Source: sun.security.util.PropertyExpander and ConfigFile, Java 17.
    package static func expand(
        _ value: String, _ properties: [String: String], section: String, file: String
    ) throws(ConfigurationError) -> String {
        var (expanded, rest) = ("", value[...])
        while let start = rest.firstRange(of: "${"),
            let end = rest[start.upperBound...].firstIndex(of: "}")
        {
            let name = String(rest[start.upperBound..<end])
            let literal = name.hasPrefix("{") ? "${\(name)}" : nil
            guard let replacement = literal ?? properties[name] ?? builtInProperty(name) else {
                throw ConfigurationError(
                    file: file, line: nil,
                    reason: "section \(section) uses ${\(name.onOneLine)}, which is not set; add "
                        + "-D\(name.onOneLine)=VALUE to the JVM flags, or write the value in its place"
                )
            }
            expanded += rest[..<start.lowerBound] + replacement
            rest = rest[end...].dropFirst()
        }
        expanded += rest
        guard expanded.isEmpty, !value.isEmpty else { return expanded }
        throw ConfigurationError(
            file: file, line: nil,
            reason: "section \(section) uses \(value.onOneLine), which is empty; give it a value")
    }

    private static func builtInProperty(_ name: String) -> String? {
        switch name {
        case "/", "file.separator": "/"
        case "$": "$"
        case "user.home": Environment["HOME"]
        case "user.name": Environment.userName
        default: nil
        }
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
