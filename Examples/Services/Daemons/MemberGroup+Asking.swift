public import AviaryRecipes
import Shared

/// Nobody is there to ask.
public struct NobodyThere: Error {}

extension MemberGroup {
    /// Asks a member, and another if it is gone before it has answered.
    ///
    /// - Parameters:
    ///   - isPatient: whether to wait while nobody is there.
    ///   - addresses: of those that may be asked, the best first.
    /// - Throws: ``NobodyThere``, the client's error, or a `CancellationError`.
    public func ask(
        _ question: String, isPatient: Bool = true,
        _ addresses: @Sendable ([Member]) -> [(Member, address: String)]
    ) async throws -> String {
        for try await members in changes {
            let candidates = addresses(members)
            if candidates.isEmpty, !isPatient { throw NobodyThere() }
            for (member, address) in candidates {
                let answer = try await first(
                    { try await Daemons.ask(address, question) },
                    {
                        try await untilGone(member)
                        return nil
                    })
                if let answer { return answer }
            }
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
