import AviaryConfiguration
import AviaryCore
import AviaryLoad
import AviaryText
import AviaryWire
import NIOCore

/// The word `mbrs`, which answers with a `MemberReport`.
extension FourLetterWords {
    /// The members share this equally. It keeps a report below the size that commands read.
    private static let maximumAnswerBytes = 6 << 20

    func members(_ request: WordRequest, then completion: @escaping Completion) {
        guard let caller = monitoringCaller(of: request, else: completion) else { return }
        guard let query = request.decoded(as: LoadQuery.self) else {
            return completion(
                ByteBuffer(
                    string: "the arguments are malformed; write them as in mbrs {\"seconds\": 60}\n"
                ))
        }

        let words = permittedWords(for: caller)
        let loadSeconds =
            monitor.permits(.seeLoad, by: caller)
            ? query.seconds.map { min(max(1, $0), LoadQuery.maximumSeconds) } : nil
        let channel = request.channel

        monitor.survey(loadSeconds: loadSeconds, on: monitor.driver.mainLoop).whenComplete {
            [self] survey in
            answerOffLoop(for: channel, then: completion) { [self] in
                guard case .success(let survey) = survey else {
                    return "too many surveys are waiting; try again\n"
                }
                let report = report(
                    of: survey, words: words, hasLoad: loadSeconds != nil, for: caller)
                return jsonLine(report) + "\n"
            }
        }
    }

    /// The words of a status that this server would answer for the caller, directly or after `diag`.
    private func permittedWords(for caller: Caller) -> [String] {
        let mayDiagnose = monitor.permits(.diagnose, by: caller)
        return MemberStatus.allWords.filter {
            allows($0) || mayDiagnose && OwnWord.diagnosticWords.contains($0)
        }
    }

    private func report(
        of survey: MemberSurvey.Result, words: [String], hasLoad: Bool, for caller: Caller
    ) -> MemberReport {
        let members = survey.members.map { member -> MemberReport.Member in
            var entry = MemberReport.Member(id: member.id.rawValue, state: member.status.state)
            guard case .answers(let all) = member.status else { return entry }

            var answers = all.filter { words.contains($0.key) }
            if hasLoad, case .answers(let reported) = member.load,
                let load = reported[LoadQuery.word].flatMap({ LoadReport(json: $0) })
            {
                answers[LoadQuery.word] = jsonLine(monitor.redacted(load, for: caller))
            }
            entry.answers = Self.shortest(
                of: answers, within: Self.maximumAnswerBytes / survey.members.count)

            // The times in `cons` show a server's clock too.
            if words.contains("cons") { entry.clockOffset = member.clockOffset }
            return entry
        }
        return MemberReport(server: monitor.read { $0.ownID }.rawValue, members: members)
    }

    /// Leaves out the longest answers, which grow with the number of clients, until the rest fit.
    private static func shortest(of answers: [String: String], within byteCount: Int)
        -> [String: String]
    {
        var kept: [String: String] = [:]
        var room = byteCount
        for (word, answer) in answers.sorted(by: { $0.value.utf8.count < $1.value.utf8.count }) {
            room -= answer.utf8.count
            if room >= 0 { kept[word] = answer }
        }
        return kept
    }
}

extension MemberStatus {
    fileprivate var state: MemberReport.State {
        switch self {
        case .unreachable, .timedOut: return .down
        case .rejected: return .unknown
        case .answers(let answers):
            let mode = answers["srvr"].flatMap { ServerSummary($0).mode }
            return mode.flatMap { MemberReport.State(rawValue: $0.rawValue) } ?? .looking
        }
    }
}
