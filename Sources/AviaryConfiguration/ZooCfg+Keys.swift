extension ZooCfg {
    /// The keys that have an effect, sorted, each as a line with an example of its value.
    package static var keys: [String] {
        ConfigurationKey.sections.flatMap(\.keys).flatMap { key -> [String] in
            let name =
                key.name.hasSuffix("*") ? key.name.dropLast() + key.wildcard.example : key.name[...]
            switch key.use {
            case .setting, .family:
                return ["\(name)=\(key.exampleValue ?? "")", key.companionExample].compactMap(
                    \.self)
            case .none, .silent, .refused: return []
            }
        }.sorted()
    }

    /// All keys of ZooKeeper 3.10.0 and of Aviary, as the tables of docs/configuration.md.
    package static var manual: String {
        ConfigurationKey.sections.map { section in
            let head = """
                ## \(section.title)

                | Key | Meaning | Unit | Default | In Aviary |
                |---|---|---|---|---|

                """
            return head + section.keys.map(\.row).joined()
        }.joined(separator: "\n")
    }
}

extension ConfigurationKey {
    /// A row of the manual's table.
    fileprivate var row: String {
        let name = name.hasSuffix("*") ? name.dropLast() + wildcard.pattern : name
        let value = defaultText ?? setting?.text(in: .default) ?? ""
        let aviary =
            switch use {
            case .none(let reason, _): note ?? "no effect: \(reason)"
            case .silent: note ?? "no effect"
            case .refused(_, let harmless): harmless.map { "only `\($0)`" } ?? "refused"
            case .setting, .family: note ?? ""
            }
        let cells = ["`\(name)`", meaning, setting?.unit ?? "", value, aviary]
        return "| " + cells.joined(separator: " | ") + " |\n"
    }
}
