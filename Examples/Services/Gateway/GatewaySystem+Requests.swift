import AviaryClient
import AviaryRecipes

extension GatewaySystem {
    /// Keeps the result within 64 bits.
    static let maximumSteps = 1_000_000
    /// Limits the nodes that clients leave behind. Simultaneous submissions can exceed it slightly.
    static let maximumCalculations = 1_000
    /// Of a service or a format.
    static let maximumNameLength = 100

    private static let usage =
        "not done: send submit SERVICE STEPS, result NAME, remove NAME, list, "
        + "or configure SERVICE FORMAT [NEXT]"

    /// Answers one line of a gateway's client.
    func answer(_ line: String) async throws -> String {
        let words = line.split(whereSeparator: \.isWhitespace).map(String.init)
        guard words.allSatisfy(Self.isName) else {
            return "not done: a word consists of letters, digits, - and _"
        }
        do {
            // The client's previous request may have gone to another gateway.
            try await zk.sync()
            return try await answer(words)
        } catch let error as ClientError {
            return Self.answer(to: error, isUnknown: error.outcome == .unknown)
        } catch RecipeError.unreadable(let path, let reason) {
            return "not done: \(path) cannot be read: \(reason)"
        }
    }

    private func answer(_ words: [String]) async throws -> String {
        switch (words.first, words.count) {
        case ("submit", 3): return try await submit(steps: words[2], to: words[1])
        case ("result", 2): return try await result(of: words[1])
        case ("remove", 2): return try await confirm { try await remove(words[1]) }
        case ("list", 1):
            let names = try await calculationNames()
            return names.isEmpty ? "there are no calculations" : names.joined(separator: " ")
        case ("configure", 3), ("configure", 4):
            return try await configure(words[1], reads: words[2], next: words.dropFirst(3).first)
        default: return Self.usage
        }
    }

    private func submit(steps: String, to service: String) async throws -> String {
        guard let steps = Int(steps), (1...Self.maximumSteps).contains(steps) else {
            return "not done: a calculation has 1 to \(Self.maximumSteps) steps"
        }
        if let refusal = try await refusal(unlessConfigured: service) { return refusal }
        guard try await calculationNames().count < Self.maximumCalculations else {
            return "not done: the limit of \(Self.maximumCalculations) calculations is reached; "
                + "remove those whose results you have"
        }
        return try await submit(Calculation(steps: steps), to: service)
    }

    private func configure(_ service: String, reads: String, next: String?) async throws -> String {
        guard max(service.count, reads.count) <= Self.maximumNameLength else {
            return "not done: a name has at most \(Self.maximumNameLength) characters"
        }
        if let next, let refusal = try await refusal(unlessConfigured: next) { return refusal }
        return try await confirm {
            try await configuration(of: service).store(
                ServiceConfiguration(reads: reads, next: next))
        }
    }

    /// Runs a write that retries, so that an earlier attempt may have been applied when it fails.
    private func confirm(_ write: () async throws -> Void) async throws -> String {
        do {
            try await write()
            return "done"
        } catch let error as ClientError where error.refusal == nil {
            return Self.answer(to: error, isUnknown: true)
        }
    }

    private static func answer(to error: ClientError, isUnknown: Bool) -> String {
        let isDisconnected = [.sessionExpired, .connectionLost].contains(error.code)
        let reason =
            isDisconnected ? "this gateway has lost its connection to the ensemble" : "\(error)"
        return "\(isUnknown ? "unknown" : "not done"): \(reason)"
    }

    private func refusal(unlessConfigured service: String) async throws -> String? {
        try await configuration(of: service).load() == nil
            ? "not done: the service \(service) is not configured" : nil
    }

    private func calculationNames() async throws -> [String] {
        try await zk.ensurePath(Self.calculations)
        return try await zk.getChildren(Self.calculations).sorted()
    }

    private static func isName(_ word: String) -> Bool {
        word.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) }
    }
}
