/// For what is there for as long as its task runs, and has nothing else to do.
func untilCancelled() async throws {
    while true { try await Task.sleep(for: .seconds(3600)) }
}
