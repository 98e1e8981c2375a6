package import AviaryClient
import AviaryTLS

/// Why a word was not answered. The description continues a sentence that starts with the server's name.
package enum WordFailure: Error, Equatable, CustomStringConvertible {
    case connection(ConnectionFailure)
    /// The server has rejected the certificate or the SASL login, so that retrying is futile.
    case login(String)
    case busy

    package init(_ error: any Error, _ origins: LoginOrigins) {
        if let failure = error as? WordFailure {
            self = failure
        } else if let failure = error as? TLSFailure ?? TLSFailure(explaining: error),
            failure.cause == .ownCertificate
        {
            self = .login(failure.description + origins.certificate)
        } else {
            self = .connection(
                origins.explain(error as? ConnectionFailure ?? ConnectionFailure(error)))
        }
    }

    package var description: String {
        switch self {
        case .connection(let failure): failure.description
        case .login(let reason): reason
        case .busy: "is throttling logins; try again"
        }
    }
}
