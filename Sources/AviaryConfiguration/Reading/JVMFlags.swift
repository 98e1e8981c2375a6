package import AviarySystem
import AviaryWire

/// The JVM flags that Apache's scripts would start a server with: the flags in the environment, as
/// changed by the shell files beside `zoo.cfg`.
///
/// Source: zkEnv.sh, ZooKeeper 3.9.5; `environment` is the file of Debian's package.
package struct JVMFlags {
    /// The shell files, in the order in which they are sourced.
    package static let scripts = ["environment", "zookeeper-env.sh", "java.env"]
    /// Commands that cannot change a variable of the calling shell, or that `ShellScript` handles.
    private static let inertCommands: Set = ["[", "[[", "test", "set", ":", "return", "exit"]
    private static let declarations: Set = ["export", "declare", "typeset", "readonly", "local"]
    private static let maximumNesting = 8
    private static let flagVariables = JavaOptions.variables + JavaOptions.ignoredVariables
    /// The variables that Apache's scripts set before they source these files.
    private static let launcherVariables: Set = ["ZOOBINDIR", "ZOOBIN", "ZOOKEEPER_PREFIX"]

    private(set) var warnings: [ConfigurationWarning] = []
    /// The first line that may hide a security setting, and was read on an assumption. With one, the
    /// flags are fit only for a server that has run with them before.
    package private(set) var doubt: ConfigurationError?
    /// Settings from the files of a second directory.
    private var included: [PropertiesText.Entry] = []
    private var environment: (String) -> String?
    /// The variables that the shell files have set, each with the file that set it.
    private var assigned: [String: (value: String, file: String)] = [:]

    package init(environment: [String: String] = [:]) { self.environment = { environment[$0] } }

    /// - Parameter directory: Apache's `ZOOCFGDIR`; nil reads no shell files.
    /// - Throws: if a line that only a shell could evaluate may affect security.
    package init(
        in directory: String?, environment: @escaping (String) -> String?,
        readFile: TextFileReader = { path throws(TextFileError) in
            try readTextFile(path, mayBeLatin1: true)
        }
    ) throws(ConfigurationError) {
        self.environment = environment
        if let directory {
            assigned["ZOOCFGDIR"] = (directory, directory)
            for name in Self.scripts { try source("\(directory)/\(name)", nesting: 0, readFile) }
        }
        for variable in Self.flagVariables {
            try includeArgumentFiles(of: variable, readFile)
        }
        warnAboutJMX()
    }

    /// The flags that set these Java properties.
    package init(properties: [String: String]) {
        let flags = properties.sorted(by: <).map { "-D\($0)=\($1)" }
        self.init(environment: ["JVMFLAGS": JavaOptions.text(of: flags)])
    }

    /// Adds the settings in the shell files of a second directory, as `unconfirmedEntries`.
    package mutating func include(_ directory: String) {
        let other: JVMFlags
        do {
            other = try JVMFlags(in: directory) { [environment] in
                Self.flagVariables.contains($0) ? nil : environment($0)
            }
        } catch {
            doubt = doubt ?? error
            return
        }
        included += other.entries(from: JavaOptions.variables)
        warnings += other.warnings
        doubt = doubt ?? other.doubt
    }

    /// The flags from the shell files alone, for tools that do not run in the server's environment.
    /// If a file cannot be evaluated, no flags are returned, so that such a file never prevents a
    /// backup.
    package static func stored(beside file: String) -> JVMFlags {
        (try? JVMFlags(in: Files.directory(of: file), environment: { _ in nil })) ?? JVMFlags()
    }

    /// The `-D` properties that apply.
    var properties: [String: String] {
        Dictionary(JavaOptions.variables.flatMap { JavaOptions.properties(in: self[$0] ?? "") }) {
            $1
        }
    }

    /// The server settings in these variables. Each entry's source names the variable, and the file
    /// that set it, if any.
    func entries(from variables: [String]) -> [PropertiesText.Entry] {
        variables.flatMap { variable in
            let source = assigned[variable].map { "\(variable) in \($0.file)" }
            return JavaOptions.entries(in: self[variable] ?? "", source: source ?? variable)
        }
    }

    /// Settings that apply only if they weaken no protection, because an upgrade must not do that:
    /// Debian's `JAVA_OPTS`, those of `include`, and the restriction to IPv4 in any variable.
    var unconfirmedEntries: [PropertiesText.Entry] {
        entries(from: JavaOptions.ignoredVariables).filter { $0.key == JavaOptions.ipv4Key }
            + included
            + (assigned["JAVA_OPTS"] == nil ? [] : entries(from: ["JAVA_OPTS"]))
    }

    /// All settings that do not simply apply.
    var otherEntries: [PropertiesText.Entry] {
        included + entries(from: JavaOptions.ignoredVariables)
    }

    private subscript(name: String) -> String? {
        assigned[name]?.value ?? environment(name)
            ?? (Self.launcherVariables.contains(name) ? String(ShellScript.takenAsEmpty) : nil)
    }

    private mutating func warnAboutJMX() {
        for name in Self.flagVariables + ["JMXPORT"] {
            let words = JavaOptions.words(of: self[name] ?? "")
            guard name == "JMXPORT" ? !words.isEmpty : words.contains(where: JavaOptions.exposesJMX)
            else { continue }
            warnings.append(
                ConfigurationWarning(
                    file: assigned[name]?.file ?? "the environment", key: name,
                    message:
                        "asks for JMX or a Java agent, which Aviary does not have; monitor /metrics or mntr instead",
                    isAdvisory: true))
        }
    }

    // MARK: Shell files

    /// - Returns: false if there is no such file, which the shell would skip too.
    @discardableResult
    private mutating func source(
        _ file: String, nesting: Int, isConditional: Bool = false, _ readFile: TextFileReader
    ) throws(ConfigurationError) -> Bool {
        var script: ShellScript
        do {
            script = ShellScript(try readFile(file)) {
                Self.flagVariables.contains($0) ? "" : String(ShellScript.takenAsEmpty)
            }
        } catch {
            if error.isMissing || FileKind(file) == .directory { return false }
            throw ConfigurationError(file: file, line: nil, reason: error.reason)
        }
        while var command = script.next({ self[$0] }) {
            if command.isUnfinished {
                throw ConfigurationError(
                    file: file, line: command.line, reason: "a quote or bracket is not closed")
            }
            if isConditional { command.isConditional = true }
            try checkSideEffects(of: command, in: file)
            try read(command, in: file, nesting: nesting, readFile)
        }
        return true
    }

    /// Looks for ways of setting a variable that `read` does not follow.
    private mutating func checkSideEffects(of command: ShellScript.Command, in file: String)
        throws(ConfigurationError)
    {
        for word in command.defaults { try assign(word, .takenAsSkipped, command, in: file) }
        guard let first = command.words.first, !Self.inertCommands.contains(first),
            !["echo", "unset", ".", "source"].contains(first)
        else { return }
        let arguments = command.words.dropFirst()
        // The head of a `for` loop.
        if arguments.first == "in" {
            return try assign("\(first)=\(ShellScript.unknown)", .takenAsSkipped, command, in: file)
        }
        let maySetFlags =
            Self.declarations.contains(first)
            ? arguments.contains { $0.prefix { $0 != "=" }.contains(where: \.isUncertain) }
            : first.unresolved == String(ShellScript.unknown)
                || arguments.contains(where: Self.flagVariables.contains)
                || arguments.dropLast().contains { [".", "source", "eval", "export"].contains($0) }
        if maySetFlags { noteDoubt("this line", file, command) }
    }

    private mutating func read(
        _ command: ShellScript.Command, in file: String, nesting: Int, _ readFile: TextFileReader
    ) throws(ConfigurationError) {
        guard let first = command.words.first, !Self.inertCommands.contains(first) else { return }
        let arguments = command.words.dropFirst()
        // A `-D` flag as a separate word usually means missing quotes, as in
        // `JVMFLAGS=-Xmx1g -Dname=value`.
        for stray in arguments where first != "echo" && stray.hasPrefix("-D") {
            if let flag = stray.resolved.flatMap(JavaOptions.securityConcern) {
                throw Self.refusal(flag, file, command)
            }
            if let flag = JavaOptions.securityConcern(of: stray.unresolved) {
                noteDoubt(flag, file, command)
            }
        }

        let effect = Effect(of: command)
        switch first {
        case ".", "source":
            guard let word = arguments.first, case let path = word.resolved ?? "",
                !path.contains(ShellScript.unknown), nesting < Self.maximumNesting
            else { throw Self.refusal("the sourced file", file, command) }
            if path != word { noteDoubt("the sourced file", file, command) }
            let exists = try source(
                path, nesting: nesting + 1, isConditional: command.isConditional, readFile)
            let isResolved =
                (path.hasPrefix("/") || path.hasPrefix(Files.directory(of: file) + "/"))
                && !path.contains { "*?[".contains($0) }
            if !exists, !isResolved { noteDoubt("the sourced file", file, command) }
            if !exists, !command.isConditional {
                warn(path, "does not exist, and is skipped", file, command)
            }
        case "eval", "read": throw Self.refusal(first, file, command)
        case "unset": for name in arguments { try assign("\(name)=", effect, command, in: file) }
        case _ where Self.declarations.contains(first):
            for word in arguments { try assign(word, effect, command, in: file) }
        case _ where command.words.allSatisfy({ Self.assignment(in: $0) != nil }):
            for word in command.words { try assign(word, effect, command, in: file) }
        default:
            warn("this line", "is skipped: Aviary runs no commands", file, command)
        }
    }

    private static func assignment(in word: String) -> (name: String, appends: Bool, value: String)?
    {
        let name = word.prefix(while: \.isInShellName)
        let rest = word.dropFirst(name.count)
        guard !name.isEmpty, let sign = ["=", "+="].first(where: rest.hasPrefix) else { return nil }
        return (String(name), sign == "+=", String(rest.dropFirst(sign.count)))
    }

    private mutating func assign(
        _ word: String, _ effect: Effect, _ command: ShellScript.Command, in file: String
    ) throws(ConfigurationError) {
        guard let (name, appends, given) = Self.assignment(in: word) else { return }
        let old = self[name] ?? ""
        let value = effect.value(from: old, to: appends ? old + given : given)
        assigned[name] = (value, file)
        guard Self.flagVariables.contains(name), value.contains(where: \.isUncertain) else {
            return
        }

        let flags = JavaOptions.words(of: value)
        var kept: [String] = []
        for flag in flags {
            if !flag.contains(where: \.isUncertain) {
                kept.append(flag)
            } else if let concern = JavaOptions.securityConcern(of: flag.unresolved) {
                kept += try assume(flag, "\(concern) in \(name)", file, command)
            }
        }
        if kept.count < flags.count {
            warn(name, "has flags that only a shell can evaluate; they are skipped", file, command)
        }
        assigned[name] = (JavaOptions.text(of: kept), file)
    }

    /// What remains of an uncertain flag that may be a security setting.
    ///
    /// - Throws: if no assumption makes it known.
    private mutating func assume(
        _ flag: String, _ subject: String, _ file: String, _ command: ShellScript.Command
    ) throws(ConfigurationError) -> [String] {
        let resolved = flag.resolved ?? ""
        let isKnown = !resolved.contains(ShellScript.unknown)
        guard isKnown || JavaOptions.securityConcern(of: resolved) == nil else {
            throw Self.refusal(subject, file, command)
        }

        noteDoubt(subject, file, command)
        return isKnown && !resolved.isEmpty ? [resolved] : []
    }

    private mutating func noteDoubt(
        _ subject: String, _ file: String, _ command: ShellScript.Command
    ) {
        doubt = doubt ?? Self.refusal(subject, file, command)
    }

    private static func refusal(
        _ subject: String, _ file: String, _ command: ShellScript.Command
    ) -> ConfigurationError {
        ConfigurationError(
            file: file, line: command.line,
            reason:
                "only a shell can evaluate \(subject.onOneLine), and skipping it could leave the "
                + "server unprotected; run `aviary migrate` while Apache's server is running, or "
                + "write the flags as plain assignments or as keys in zoo.cfg")
    }

    private mutating func warn(
        _ subject: String, _ message: String, _ file: String, _ command: ShellScript.Command
    ) {
        warnings.append(
            ConfigurationWarning(
                file: file, line: command.line, key: subject.onOneLine, message: message,
                isAdvisory: true))
    }

    // MARK: Argument files

    /// Replaces `@FILE` and `-XX:VMOptionsFile=FILE` by the flags in the file, as Java does.
    private mutating func includeArgumentFiles(
        of variable: String, _ readFile: TextFileReader
    ) throws(ConfigurationError) {
        var words: [String] = []
        var lastFile: String?
        for word in JavaOptions.words(of: self[variable] ?? "") {
            guard let file = JavaOptions.argumentFile(in: word) else {
                words.append(word)
                continue
            }
            do {
                words += JavaOptions.words(ofArgumentFile: try readFile(file))
            } catch {
                throw ConfigurationError(
                    file: file, line: nil, reason: "\(error.reason); \(variable) names it")
            }
            lastFile = file
        }
        if let lastFile { assigned[variable] = (JavaOptions.text(of: words), lastFile) }
    }
}

/// Whether an assignment takes effect.
private enum Effect {
    case certain, unknown, takenAsDone, takenAsSkipped

    init(of command: ShellScript.Command) {
        let mayNotLast = command.isInSubshell || command.words.starts(with: ["unset", "-f"])
        self = command.isConditional ? .unknown : mayNotLast ? .takenAsDone : .certain
    }

    /// The variable's value afterwards. Words that only one of the two values has are marked as uncertain.
    func value(from old: String, to new: String) -> String {
        let marks: (old: Character, new: Character)
        switch self {
        case .certain: return new
        case .unknown: marks = (ShellScript.unknown, ShellScript.unknown)
        case .takenAsDone: marks = (ShellScript.takenAsAbsent, ShellScript.takenAsEmpty)
        case .takenAsSkipped: marks = (ShellScript.takenAsEmpty, ShellScript.takenAsAbsent)
        }

        // A word that is taken as empty stays so, whether or not it is assigned.
        func marked(_ word: String, _ mark: Character) -> String {
            word.resolved?.isEmpty == true ? word : word + [mark]
        }
        let (before, after) = (JavaOptions.words(of: old), JavaOptions.words(of: new))
        let (inBefore, inAfter) = (Set(before), Set(after))
        return JavaOptions.text(
            of: before.filter(inAfter.contains)
                + before.filter { !inAfter.contains($0) }.map { marked($0, marks.old) }
                + after.filter { !inBefore.contains($0) }.map { marked($0, marks.new) })
    }
}
