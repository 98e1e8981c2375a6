import AviaryClient
import AviaryRecipes
import TestSupport
import Testing

@Suite(.unit)
struct RecipeErrorTests {
    private static let lostReply = ClientError(.connectionLost, .unknown, path: "/a")

    private static let cases: [(error: RecipeError, failure: String, advice: String)] = [
        (.timedOut, "the wait has timed out", "allow more time"),
        (.lockLost(nil), "did not confirm it in time", "acquire it again"),
        (.lockLost(ClientError(.sessionExpired)), "the session has expired", "acquire it again"),
        (.lockLost(ClientError(.refused(.noNode))), "(its node was deleted)", "acquire it again"),
        (.numbersExhausted("/a"), "/a: its numbers are used up", "leave a lock's path idle"),
        (.gone("/a"), "/a: the node was deleted", "check the path"),
        (.nameTaken("/a"), "/a: another session has this name", "until its session has expired"),
        (
            .outcomeUnknown(lostReply), "/a: the reply to a write was lost (the connection",
            "read before"
        ),
        (.outcomeUnknown(ClientError(.sessionExpired)), "may or may not", "read before"),
        (.unreadable("/a", "no JSON"), "/a: the node cannot be read (no JSON)", "the same recipe"),
    ]

    @Test(arguments: cases)
    func `an error is printed as its failure and one piece of advice`(
        error: RecipeError, failure: String, advice: String
    ) {
        let text = "\(error as any Error)"
        #expect(text.contains(failure))
        #expect(text.ranges(of: advice).count == 1)
    }
}
