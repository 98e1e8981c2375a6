public import AviaryRecipes
import Shared

/// Nobody is there to ask.
public struct NobodyThere: Error {}

extension MemberGroup {
    /// Asks a member, and another if it fails or is gone before it has answered. If all fail, it starts
    /// over, so the question must be safe to repeat.
    ///
    /// - Parameters:
    ///   - isPatient: whether to wait while nobody is there.
    ///   - addresses: of those that may be asked, the best first.
    /// - Throws: ``NobodyThere``, the client's error, or a `CancellationError`.
    public func ask(
        _ question: String, isPatient: Bool = true,
        _ addresses: @Sendable ([Member]) -> [(Member, address: String)]
    ) async throws -> String {
        while true {
            for (member, address) in try await candidates(isPatient: isPatient, addresses) {
                let answer = try await first(
                    { try await Daemons.ask(address, question) },
                    {
                        try await untilGone(member)
                        return nil
                    })
                if let answer { return answer }
            }
            // A member that failed may work again without any change to the group.
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    private func candidates(
        isPatient: Bool, _ addresses: ([Member]) -> [(Member, address: String)]
    ) async throws -> [(Member, address: String)] {
        for try await members in changes {
            let candidates = addresses(members)
            if !candidates.isEmpty { return candidates }
            if !isPatient { throw NobodyThere() }
        }
        throw CancellationError()
    }

    private func untilGone(_ member: Member) async throws {
        for try await members in changes
        where !members.contains(where: { $0.joined == member.joined }) {
            return
        }
    }
}
