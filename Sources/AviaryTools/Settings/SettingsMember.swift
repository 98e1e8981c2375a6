import AviaryCommandLine
import AviaryConfiguration
import AviaryDoctor
import AviaryText
import AviaryWire

/// What one member has said about the ensemble's settings.
struct SettingsMember: Sendable {
    /// Nil for a standalone server.
    let id: ServerID?
    /// Nil if the member has not answered.
    let facts: MemberFacts?
    /// Nil if the member has answered through another one, or not at all.
    let endpoint: MemberLocator.Endpoint?
    /// Nil if its `conf` could not be read, or it ignores the node.
    let report: EnsembleSettings.Report?

    init(_ id: ServerID?, facts: MemberFacts? = nil, at endpoint: MemberLocator.Endpoint? = nil) {
        self.id = id
        self.facts = facts
        self.endpoint = endpoint
        report = facts?.now.settings.flatMap { EnsembleSettings.Report(conf: $0) }
    }

    var name: String { id.map { "server \($0)" } ?? "the server" }

    /// Whether its `conf` could be read.
    var isKnown: Bool { facts?.now.settings != nil }

    var ignoresNode: Bool { facts?.now.ignoresEnsembleSettings == true }

    /// Why the node's settings may not be in force on this member, as sentences.
    var warnings: [String] {
        if ignoresNode { return ["\(name) ignores the ensemble's settings"] }
        if facts == nil {
            return [
                "\(name) does not answer, so its zoo.cfg and its release are unknown; run "
                    + "`aviary doctor` when it is back"
            ]
        }
        guard let report else {
            return [
                "\(name) does not show its conf, so its zoo.cfg and its release are unknown; log in "
                    + "as one of its administrators"
            ]
        }
        return report.skipped.map { "\(name) skips \(Path.shown(Array($0.utf8)))" }
    }

    /// Whether the member serves with older settings than those that `zxid` wrote. One that does not serve
    /// catches up before it does.
    func lags(behind zxid: Zxid) -> Bool {
        guard let sample = facts?.now, sample.mode != nil, !ignoresNode else { return false }
        return (report?.zxid ?? sample.zxid ?? .zero) < zxid
    }
}

extension [SettingsMember] {
    var names: String { map(\.name).joined(separator: ", ") }

    /// A standalone server has the id 0, as in `conf`.
    var ids: [ServerID] { map { $0.id ?? ServerID(0) } }

    /// Refuses a change that these members' files would undo, unless there are no such members.
    ///
    /// - Parameter conflict: a phrase that follows the file's name, such as "sets enforceQuota".
    func refuseIfAny(whoseFile conflict: String) throws {
        if isEmpty { return }
        throw EnsembleSettingsEditor.Refusal(
            description: "the zoo.cfg of \(names) \(conflict); remove those lines, run "
                + "`aviary reload`, and repeat this command. Nothing was changed")
    }

    /// The members on which the node's settings may not be in force.
    var json: JSONObject {
        let unknown = filter { !$0.isKnown && !$0.ignoresNode }
        let warnings: [String] = flatMap(\.warnings)
        return [
            "ignoring": filter(\.ignoresNode).ids, "unknown": unknown.ids, "warnings": warnings,
        ]
    }
}
