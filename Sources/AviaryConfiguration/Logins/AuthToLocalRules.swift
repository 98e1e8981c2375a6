import AviaryWire
import Synchronization

/// The rules of `security.auth_to_local`, which turn a principal into a short name.
///
/// Source: KerberosName, ZooKeeper 3.9.5. Deviation: Apache finds an invalid rule only when a
/// client logs in.
package struct AuthToLocalRules: Sendable {
    package struct ParseError: Error, Hashable {
        /// The rest of the error message, which starts with the key.
        package let reason: String
    }

    private enum Rule {
        /// Yields the first component, for principals of the default realm.
        case `default`
        case custom(components: Int, format: Template, filter: Pattern?, Substitution?)
    }

    private struct Substitution {
        let pattern: Pattern
        let replacement: Template
        let isGlobal: Bool
    }

    private var rules: [Rule] = []

    package init(_ text: String) throws(ParseError) {
        var rest = text.unicodeScalars[...]
        while true {
            rest = rest.drop { $0.value <= 0x20 }
            if rest.isEmpty { return }
            let start = rest
            do {
                rules.append(try Self.readRule(&rest))
            } catch {
                let rule = String(start.prefix { $0.value > 0x20 }).onOneLine
                throw ParseError(reason: "has an invalid rule, \(rule): \(error.reason)")
            }
        }
    }

    /// The principal's short name; nil if no rule applies, or if the first applicable rule leaves a
    /// `/` or an `@` in the name.
    package func shortName(of principal: KerberosPrincipal, defaultRealm: String?) -> String? {
        let fields = [principal.realm ?? "", principal.name] + [principal.host].compactMap(\.self)
        for rule in rules {
            guard let name = Self.apply(rule, to: fields, defaultRealm: defaultRealm) else {
                continue
            }
            return name.unicodeScalars.contains { $0 == "/" || $0 == "@" } ? nil : name
        }
        return nil
    }

    /// - Parameter fields: the realm, then the components.
    private static func apply(_ rule: Rule, to fields: [String], defaultRealm: String?) -> String? {
        switch rule {
        case .default:
            return defaultRealm?.utf8.elementsEqual(fields[0].utf8) == true ? fields[1] : nil
        case .custom(let components, let format, let filter, let substitution):
            guard components == fields.count - 1 else { return nil }
            let text = format.filled(with: fields)
            guard filter?.matchesAll(of: text) ?? true else { return nil }
            guard let substitution else { return text }
            return substitution.pattern.replace(
                in: text, by: substitution.replacement, everywhere: substitution.isGlobal)
        }
    }

    // MARK: Parsing

    private static func readRule(_ rest: inout Scalars) throws(ParseError) -> Rule {
        if rest.skip("DEFAULT") { return .default }
        guard rest.skip("RULE:["), let digits = rest.take(through: ":"),
            digits.allSatisfy(\.isDigit), let components = Int(String(digits)),
            let formatText = rest.take(through: "]")
        else {
            throw ParseError(
                reason: "write DEFAULT or RULE:[n:format](filter)s/from/to/g; Hadoop's suffix L "
                    + "is not supported")
        }
        let format = try Template(format: formatText, components: components)
        var filter: Pattern?
        if rest.skip("(") {
            guard let text = rest.take(through: ")") else {
                throw ParseError(reason: "the filter has no )")
            }
            filter = try Pattern(text)
        }
        return .custom(
            components: components, format: format, filter: filter, try readSubstitution(&rest))
    }

    private static func readSubstitution(_ rest: inout Scalars) throws(ParseError) -> Substitution?
    {
        guard rest.skip("s/") else { return nil }
        guard let from = rest.take(through: "/"), let to = rest.take(through: "/") else {
            throw ParseError(reason: "write the substitution as s/from/to/")
        }
        let pattern = try Pattern(from)
        return Substitution(
            pattern: pattern, replacement: try Template(replacement: to, groups: pattern.groups),
            isGlobal: rest.skip("g"))
    }
}

private typealias Scalars = Substring.UnicodeScalarView

/// Text with references to numbered values.
private struct Template: Sendable {
    private enum Part {
        case scalar(Unicode.Scalar)
        case value(Int)
    }

    private var parts: [Part] = []

    /// `$0` is the realm, and `$1` and `$2` are the components.
    init(format: Scalars, components: Int) throws(AuthToLocalRules.ParseError) {
        var rest = format
        while let scalar = rest.popFirst() {
            guard scalar == "$" else {
                parts.append(.scalar(scalar))
                continue
            }
            let digits = rest.prefix(while: \.isDigit)
            guard let number = Int(String(digits)), number <= components else {
                throw .init(reason: "the format may only refer to $0 to $\(components)")
            }
            rest = rest.dropFirst(digits.count)
            parts.append(.value(number))
        }
    }

    /// Parses a replacement like Java's `Matcher.appendReplacement`: `$1`, `${name}`, and `\`
    /// before a literal.
    init(replacement: Scalars, groups: [String?]) throws(AuthToLocalRules.ParseError) {
        var rest = replacement
        while let scalar = rest.popFirst() {
            switch scalar {
            case "\\":
                guard let literal = rest.popFirst() else {
                    throw .init(reason: "the replacement ends with a backslash")
                }
                parts.append(.scalar(literal))
            case "$":
                guard let group = Self.readGroup(&rest, groups) else {
                    throw .init(reason: "the replacement refers to a group that does not exist")
                }
                parts.append(.value(group))
            default: parts.append(.scalar(scalar))
            }
        }
    }

    /// Reads a group reference. A group number takes as many digits as still name an existing
    /// group.
    private static func readGroup(_ rest: inout Scalars, _ groups: [String?]) -> Int? {
        if rest.skip("{") {
            return rest.take(through: "}").flatMap { groups.firstIndex(of: String($0)) }
        }
        var group: Int?
        while let digit = rest.first.flatMap({ Int(String($0)) }),
            case let longer = (group ?? 0) * 10 + digit, longer < groups.count
        {
            group = longer
            rest.removeFirst()
        }
        return group
    }

    func filled(with values: [String]) -> String {
        parts.reduce(into: "") { text, part in
            switch part {
            case .scalar(let scalar): text.unicodeScalars.append(scalar)
            case .value(let index): text += values[index]
            }
        }
    }
}

/// A regular expression with Java's defaults: it matches code points, and `\w` and `\d` are ASCII.
private final class Pattern: Sendable {
    /// The names of the whole match and of each group.
    let groups: [String?]
    /// Guarded by a mutex, because `Regex` is not `Sendable`.
    private let regex: Mutex<Regex<AnyRegexOutput>>

    init(_ text: Scalars) throws(AuthToLocalRules.ParseError) {
        let text = String(text)
        do {
            regex = Mutex(try Self.compile(text))
            // `Regex` exposes its groups only through a match, so match an empty alternative.
            groups = try Self.compile("|" + text).firstMatch(in: "")?.output.map(\.name) ?? [nil]
        } catch {
            throw .init(reason: "\(text) is not a supported regular expression: \(error)".onOneLine)
        }
    }

    private static func compile(_ text: String) throws -> sending Regex<AnyRegexOutput> {
        // Swift would read these POSIX class names as Unicode properties.
        let posix = [
            ("Lower", "a-z"), ("Upper", "A-Z"), ("Alpha", "a-zA-Z"), ("Digit", "0-9"),
            ("Alnum", "a-zA-Z0-9"), ("XDigit", "0-9a-fA-F"), ("Blank", #"\x20\t"#),
            ("Space", #"\x20\x09-\x0D"#), ("Punct", #"\x21-\x2F\x3A-\x40\x5B-\x60\x7B-\x7E"#),
            ("Graph", #"\x21-\x7E"#), ("Print", #"\x20-\x7E"#), ("Cntrl", #"\x00-\x1F\x7F"#),
        ]
        // In Java a hyphen after a class, as in `[\w-.]`, is a literal. Swift expects a range.
        let escaped = text.replacing(#/\\Q.*?(?:\\E|$)|(\\[wWdDsS]|\\[pP]\{\w+\})-|\\./#) { match in
            match.1.map { $0 + #"\-"# } ?? match.0
        }
        let text = posix.reduce(escaped) { text, named in
            text.replacing("\\p{\(named.0)}", with: "[\(named.1)]")
                .replacing("\\P{\(named.0)}", with: "[^\(named.1)]")
        }
        return try Regex(text).matchingSemantics(.unicodeScalar).asciiOnlyCharacterClasses()
            .wordBoundaryKind(.simple)
    }

    func matchesAll(of text: String) -> Bool {
        regex.withLock { text.wholeMatch(of: $0) != nil }
    }

    func replace(in text: String, by replacement: Template, everywhere: Bool) -> String {
        regex.withLock { regex in
            var (result, position) = ("", text.startIndex)
            for match in text.matches(of: regex).prefix(everywhere ? .max : 1) {
                result += String(text.unicodeScalars[position..<match.range.lowerBound])
                result += replacement.filled(
                    with: match.output.map { group in
                        group.range.map { String(text.unicodeScalars[$0]) } ?? ""
                    })
                position = match.range.upperBound
            }
            return result + String(text.unicodeScalars[position...])
        }
    }
}

extension Scalars {
    /// Removes a prefix, if it is there.
    fileprivate mutating func skip(_ prefix: String) -> Bool {
        guard starts(with: prefix.unicodeScalars) else { return false }
        self = dropFirst(prefix.unicodeScalars.count)
        return true
    }

    /// Removes everything up to and including a delimiter, and returns what was before it.
    fileprivate mutating func take(through delimiter: Unicode.Scalar) -> Scalars? {
        guard let end = firstIndex(of: delimiter) else { return nil }
        defer { self = self[end...].dropFirst() }
        return self[..<end]
    }
}

extension Unicode.Scalar {
    fileprivate var isDigit: Bool { ("0"..."9").contains(self) }
}
