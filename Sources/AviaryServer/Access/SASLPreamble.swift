import AviaryConfiguration
import AviaryCore
import AviaryWire
import NIOCore

/// The server's side of `SASLWord`, with the mechanisms and the throttle of sessions. It is confined to
/// the connection's event loop.
final class SASLPreamble {
    private enum State {
        /// Until the first token.
        case new
        /// These two wait for the next token.
        case password(any SASLExchange)
        case kerberos(any KerberosExchange)
        /// Until another thread has checked a token; forever after a failure.
        case suspended
        case ended([Identity])
    }

    private let channel: any Channel
    private let monitor: Monitor
    private let policy: SASLPolicy
    private let remote: RemoteAddress
    private var state = State.new

    init(on channel: any Channel, _ monitor: Monitor) {
        self.channel = channel
        self.monitor = monitor
        policy = monitor.read { $0.sasl }
        remote = RemoteAddress(channel.remoteAddress)
    }

    /// Nil until the client may send its word.
    var identities: [Identity]? {
        if case .ended(let identities) = state { identities } else { nil }
    }

    func take(_ token: [UInt8]) {
        switch exchange(&state, with: .suspended) {
        case .new:
            if let kerberos = policy.kerberos(for: token) { return step(kerberos, token) }
            guard let password = policy.begin?() else { return send(.ignored, then: .ended([])) }
            step(password, token)
        case .password(let password): step(password, token)
        case .kerberos(let kerberos): step(kerberos, token)
        case .suspended, .ended: channel.close(promise: nil)
        }
    }

    private func step(_ password: any SASLExchange, _ token: [UInt8]) {
        var password = password
        let step = password.step(token)
        if let attempt = password.attempt(endingIn: step, from: remote),
            !monitor.admit(attempt, isCorrect: step != .refused)
        {
            return send(.busy, then: .suspended)
        }
        switch step {
        case .challenge(let challenge): send(.challenge, challenge, then: .password(password))
        case .authenticated(let user, let proof):
            send(.authenticated, proof, then: .ended(policy.identities(of: user)))
        case .refused: refuse()
        }
    }

    private func step(_ kerberos: any KerberosExchange, _ token: [UInt8]) {
        let loop = channel.eventLoop
        let preamble = NIOLoopBound(self, eventLoop: loop)
        monitor.driver.check(token, with: kerberos, from: remote) {
            [driver = monitor.driver] step in
            driver.execute(on: loop) { preamble.value.finish(step, of: kerberos) }
        }
    }

    private func finish(_ step: KerberosStep, of kerberos: any KerberosExchange) {
        switch step {
        case .challenge(let challenge): send(.challenge, challenge, then: .kerberos(kerberos))
        case .authenticated(let user):
            send(.authenticated, then: .ended(policy.identities(of: user)))
        case .refused:
            monitor.countRefusedCredential()
            refuse()
        case .busy: send(.busy, then: .suspended)
        }
    }

    private func refuse() {
        if policy.keepsRefused {
            send(.ignored, then: .ended([]))
        } else {
            send(.refused, then: .suspended)
        }
    }

    private func send(_ status: SASLWord.Status, _ token: [UInt8] = [], then next: State) {
        state = next
        let write = channel.writeAndFlush(SASLWord.reply(status, token))
        if case .suspended = next {
            write.whenComplete { [channel] _ in channel.close(promise: nil) }
        }
    }
}
