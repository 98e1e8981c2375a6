import AviaryClient

/// The output format.
enum Form: Sendable {
    /// The format that zkCli.sh prints.
    case plain
    /// One JSON object per line.
    case json
    /// Human-readable: columns, sizes and ISO times.
    case table

    init?(option: String) {
        switch option {
        case "--json": self = .json
        case "--table": self = .table
        case "--plain": self = .plain
        default: return nil
        }
    }
}

/// A command's result, independent of the output format.
enum Answer {
    /// Success, with nothing to print.
    case done
    case created(Path)
    /// A node's data. `stat` is whether zkCli.sh would print the stat too.
    case data(Path, NodeData, stat: Bool, DataForm)
    case children(Path, NodeChildren, stat: Bool)
    /// Children with their stats, for a table.
    case listing(Path, [(name: String, stat: Stat)])
    case stat(Path, Stat)
    case acl(Path, NodeACL, stat: Bool)
    case number(Path, StaticString, Int)
    case paths(StaticString, [Path])
    case identities([Identity])
    /// A line of text, and its key in JSON.
    case text(String, StaticString)
}

/// How the bytes of a node's data are printed.
enum DataForm {
    case text
    case base64
    case hexDump
}
