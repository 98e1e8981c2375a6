/// The four letter words that the server answers. `srvr` is always answered, because zkServer.sh
/// needs it.
package enum FourLetterWordWhitelist: Sendable, Hashable {
    case all
    case words([String])

    /// The default: an empty list. A configured whitelist is never empty, since an empty value is
    /// stored as `srvr`.
    package static let unset = words([])

    package static let known: Set<String> = [
        "conf", "cons", "crst", "dirs", "dump", "envi", "gtmk", "hash", "isro", "load", "mntr",
        "ruok", "srst", "srvr", "stat", "stmk", "wchc", "wchp", "wchs",
    ]

    init(commaSeparated list: String) {
        let words = list.split(separator: ",").map { String($0).trimmed }.filter { !$0.isEmpty }
        self = words.contains("*") ? .all : .words(words.isEmpty ? ["srvr"] : words)
    }

    /// - Complexity: O(*n*) in the length of the list.
    package func allows(_ word: String) -> Bool {
        switch self {
        case .all: true
        case .words(let words): word == "srvr" || words.contains(word)
        }
    }

    /// The value as written in `zoo.cfg`.
    package var text: String {
        switch self {
        case .all: "*"
        case .words(let words): words.joined(separator: ", ")
        }
    }
}
