package import AviaryCore
import AviaryWire
import NIOCore

/// The arguments of `shed`, as a word or over HTTP.
package struct ShedQuery: Codable, Sendable {
    package struct Invalid: Error {
        package let reason: String
    }

    private let percentage: Int?
    private let session: String?
    private let host: String?

    package init(percentage: Int?, session: String?, host: String?) {
        self.percentage = percentage
        self.session = session
        self.host = host
    }

    package func order() throws(Invalid) -> Shedding {
        guard let percentage = percentage ?? (session ?? host).map({ _ in 100 }) else {
            throw Invalid(reason: "Missing required parameter: percentage")
        }
        guard (0...100).contains(percentage) else {
            throw Invalid(reason: "Percentage must be between 0 and 100")
        }
        if let host, (try? SocketAddress(ipAddress: host, port: 0)) == nil {
            throw Invalid(reason: "Host must be an IP address")
        }
        var id: SessionID?
        if let session {
            guard session.hasPrefix("0x"), let number = UInt64(session.dropFirst(2), radix: 16)
            else {
                throw Invalid(reason: "Session must be hexadecimal, as in 0x100000a4c3e0001")
            }
            id = SessionID(Int64(bitPattern: number))
        }
        return Shedding(
            percentage: percentage, session: id,
            host: host.map { RemoteAddress(ipAddress: $0, port: 0).host })
    }
}
