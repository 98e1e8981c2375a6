import AviaryCore
import AviaryLoad
import NIOCore

extension FourLetterWords {
    /// Answers the word `load` if the whitelist or `LocalDiagnosis` allows it, or an administrator asks.
    ///
    /// - Parameter completion: called on the channel's loop.
    func load(_ request: WordRequest, then completion: @escaping @Sendable (ByteBuffer) -> Void) {
        let channel = request.channel
        guard let query = LoadQuery(json: request.arguments) else {
            return completion(
                ByteBuffer(
                    string: "the arguments are malformed; write them as in load {\"seconds\": 60}\n"
                ))
        }
        guard let caller = request.caller(auth: query.auth, monitor) else {
            return completion(ByteBuffer(string: "the login was refused\n"))
        }
        guard
            allows(LoadQuery.word) || LocalDiagnosis.isAllowed(on: channel, monitor)
                || monitor.isAdministrator(caller)
        else { return completion(ByteBuffer(string: Self.refusal(of: LoadQuery.word))) }
        let seconds = query.seconds ?? LoadQuery.defaultSeconds
        monitor.loadRecorder.report(seconds: seconds, for: channel) {
            [monitor] report in
            let bytes = ByteBuffer(
                string: jsonLine(monitor.redacted(report, for: caller.identities)) + "\n")
            monitor.driver.execute(on: channel.eventLoop) { completion(bytes) }
        }
    }
}
