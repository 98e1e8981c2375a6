import AviaryCommandLine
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

    var json: JSONObject {
        var json: JSONObject = ["ok": !hasErrors, "apacheVersion": apacheVersion]
        for section in Section.allCases {
            let list = items[section] ?? []
            json[section.rawValue] = list.map { ["subject": $0.subject, "detail": $0.detail] }
        }
        return json
    }
}
