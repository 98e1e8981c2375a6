import AviaryCommandLine
import AviaryText
import AviaryWire

/// What a move from Apache keeps, changes and loses.
struct MigrationReport {
    /// The raw values are the keys in JSON.
    enum Section: String, CaseIterable {
        case carried, differs, lost, errors

        var title: String {
            switch self {
            case .carried: "Carries over"
            case .differs: "Will differ"
            case .lost: "Is lost"
            case .errors: "Prevents the move"
            }
        }
    }

    private var items: [Section: [(subject: String, detail: String)]] = [:]

    /// Nil unless the server has answered.
    var apacheVersion: String?

    var hasErrors: Bool { items[.errors] != nil }

    mutating func add(_ section: Section, _ subject: String, _ detail: String) {
        items[section, default: []].append((subject, detail))
    }

    func print(to output: Output) {
        if let apacheVersion { output.line("Apache ZooKeeper \(apacheVersion)") }
        for section in Section.allCases {
            guard let list = items[section] else { continue }
            output.line(output.bold(section.title))
            for item in list {
                output.line(
                    "  \(item.subject)\(section == .carried ? "=" : ": ")\(item.detail)".onOneLine)
            }
        }
    }

    func write(to json: inout JSONWriter) {
        if let apacheVersion { json.add("apacheVersion", apacheVersion) }
        for section in Section.allCases {
            json.add(key: section.rawValue)
            json.beginArray()
            for item in items[section] ?? [] {
                json.beginObject()
                json.add("subject", item.subject)
                json.add("detail", item.detail)
                json.endObject()
            }
            json.endArray()
        }
    }
}
