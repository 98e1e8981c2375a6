import AviaryConfiguration
import AviaryCore
import AviaryLoad
import AviaryWire
import NIOCore
import Synchronization

/// The `OwnWord`s that have a single answer. Each `completion` is called on the channel's loop.
extension FourLetterWords {
    typealias Completion = @Sendable (ByteBuffer) -> Void

    func load(_ request: WordRequest, then completion: @escaping Completion) {
        guard let query = request.decoded(as: LoadQuery.self) else {
            return completion(
                ByteBuffer(
                    string: "the arguments are malformed; write them as in load {\"seconds\": 60}\n"
                ))
        }
        guard let caller = monitoringCaller(of: request, else: completion) else { return }
        let channel = request.channel
        monitor.loadRecorder.report(
            seconds: query.seconds ?? LoadQuery.defaultSeconds, for: channel
        ) { [monitor] report in
            let bytes = Self.line(monitor.redacted(report, for: caller))
            monitor.driver.execute(on: channel.eventLoop) { completion(bytes) }
        }
    }

    /// Answers one of the doctor's words, which need not be in the whitelist.
    func diagnose(_ request: WordRequest, then completion: @escaping Completion) {
        // A caller that may use the plain word would have the same answer if there were a quorum.
        let isListed = allows(request.innerWord) && !monitor.status.isServing
        guard isListed || monitoringCaller(of: request, else: completion) != nil else { return }
        let (word, port) = (request.innerWord, request.channel.localAddress?.port ?? 0)
        let words = with(whitelist: .words(OwnWord.diagnosticWords))
        if words.isList(word) {
            return words.list(word, port: port, for: request.channel, then: completion)
        }
        completion(
            ByteBuffer(
                string: words.answer(to: word, mask: nil, port: port, isDiagnosis: true) ?? ""))
    }

    /// A refusal begins with Apache's line, which scripts and earlier commands match.
    func monitoringCaller(of request: WordRequest, else refuse: Completion) -> Caller? {
        do {
            return try request.authorizedCaller(monitor)
        } catch {
            let reason = request.arguments == nil ? "" : "\(error.message)\n"
            refuse(ByteBuffer(string: Self.refusal(of: request.innerWord) + reason))
            return nil
        }
    }

    func rootACL(_ request: WordRequest, then completion: @escaping Completion) {
        guard administrator(of: request, else: completion) != nil else { return }
        let wantsOpenNodes = request.decoded(as: ACLQuery.self)?.openNodes == true

        answerOffLoop(for: request.channel, then: completion) { [monitor] in
            var reply = WordReply()
            reply.rootACL = monitor.read { $0.tree.acl(of: .root) }.map {
                WordReply.Entry(
                    permissions: $0.permissions.rawValue, scheme: "\($0.identity.scheme)")
            }
            if wantsOpenNodes,
                let tree = monitor.read({ $0.servesClients ? $0.tree.snapshot : nil })
            {
                reply.openNodes = OpenNodes(
                    in: tree, inheriting: monitor.liveSettings.aclInheritance)
            }
            return jsonLine(reply) + "\n"
        }
    }

    func shed(_ request: WordRequest, then completion: Completion) {
        guard let caller = administrator(of: request, auditing: .shed, else: completion) else {
            return
        }
        guard let query = request.decoded(as: ShedQuery.self) else {
            return completion(
                Self.line(WordReply(error: "the arguments are malformed; use aviary shed")))
        }
        var reply = WordReply()
        do {
            reply.connectionsShed = monitor.shed(try query.order(), by: caller)
        } catch {
            reply.error = error.reason
        }
        completion(Self.line(reply))
    }

    func reload(_ request: WordRequest, then completion: @escaping Completion) {
        guard let caller = administrator(of: request, auditing: .reload, else: completion) else {
            return
        }
        guard let reload = monitor.requestReload.withLock({ $0 }) else {
            return completion(
                Self.line(
                    WordReply(error: "the server is still starting, or is part of another program"))
            )
        }
        reload { [monitor, loop = request.channel.eventLoop] reply in
            monitor.audit(.reload, by: caller, isSuccess: reply.error == nil)
            monitor.driver.execute(on: loop) { completion(Self.line(reply)) }
        }
    }

    private func administrator(
        of request: WordRequest, auditing operation: AuditEntry.Operation? = nil,
        else refuse: Completion
    ) -> Caller? {
        do {
            return try request.authorizedCaller(monitor, auditing: operation)
        } catch {
            var reply = WordReply(error: error.message)
            reply.isDenied = true
            refuse(Self.line(reply))
            return nil
        }
    }

    private static func line(_ value: some Encodable) -> ByteBuffer {
        ByteBuffer(string: jsonLine(value) + "\n")
    }
}
