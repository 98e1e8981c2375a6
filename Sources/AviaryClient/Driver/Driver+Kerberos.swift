import AviaryKerberos
import NIOCore
import Synchronization

extension Driver {
    func beginKerberos(to service: String, _ attempt: UInt64) {
        guard let tickets else { return }
        state.withLock { $0.kerberos = KerberosInitiator(to: service, with: tickets) }
        continueKerberos([], attempt)
    }

    func continueKerberos(_ challenge: [UInt8], _ attempt: UInt64) {
        state.withLock { $0.kerberos }?.step(challenge) { [weak self] result in
            // If the session ended while waiting for the KDC, its event loop may be shut down.
            guard let self, ending == nil else { return }
            loop.execute {
                self.state.withLock { $0.session.kerberosStepped(result, on: attempt, at: .now()) }
                self.pump()
                self.releaseImpatient()
            }
        }
    }
}

extension ClientConfiguration {
    /// Fails early if the Kerberos login could never work.
    func checkKerberos() throws(ClientError) {
        guard kerberos != nil else { return }
        guard sasl == nil else {
            throw ClientError(.invalidArgument, detail: "set either sasl or kerberos, not both")
        }
        do {
            try KerberosLibrary.load()
        } catch {
            throw ClientError(.invalidArgument, detail: error.description)
        }
    }
}
