import AviaryCore
import AviaryText
import AviaryWire
import NIOHTTP1
import Synchronization

/// The console's logins, each identified by a random token in a cookie. They are kept only in
/// memory.
final class ConsoleLogins: Sendable {
    struct Login: Sendable {
        /// Nil for a visitor who unlocked writing without logging in.
        let user: String?
        let identities: [Identity]
        /// The subject of the certificate used to log in; nil for a password login.
        let certificate: String?
        /// Whether the password or certificate was verified, or some ACL names the login's
        /// identity. Logging in proves nothing by itself: the digest scheme accepts any password.
        let isProven: Bool
        /// When the login was last used, in monotonic milliseconds like all times here.
        fileprivate(set) var usedAt: Int64
        fileprivate(set) var unlockedUntil: Int64 = 0

        /// How much longer the login stays unlocked for writing.
        func unlockedMilliseconds(at now: Int64) -> Int64 { max(0, unlockedUntil - now) }

        fileprivate var standing: Int {
            identities.contains(where: \.isSuperUser) ? 2 : isProven ? 1 : 0
        }

        fileprivate func isAlive(at now: Int64) -> Bool { now - usedAt < idleMilliseconds }

        /// A certificate login's cookie is valid only on connections that present that certificate.
        fileprivate func isFor(_ request: AdminRequest) -> Bool {
            certificate == nil || certificate == request.certificate
        }
    }

    /// The maximum number of logins, more than any server has operators. At the limit, a new login
    /// evicts another. The victim is chosen by these criteria, in order: unproven logins, the user
    /// with the most logins, and the least recently used login.
    static let maximumLogins = 100
    static let idleMilliseconds: Int64 = 3_600_000
    static let unlockedMilliseconds: Int64 = 600_000
    private static let tokenByteCount = 32

    private let logins = Mutex<[String: Login]>([:])

    /// - Returns: the value of the cookie.
    func add(
        _ user: String?, _ identities: [Identity], certificate: String? = nil,
        isProven: Bool = false, at now: Int64
    ) -> String {
        let token = Hexadecimal.secret(byteCount: Self.tokenByteCount)
        logins.withLock { logins in
            logins = logins.filter { $0.value.isAlive(at: now) }
            let counts = Dictionary(logins.values.map { ($0.user, 1) }, uniquingKeysWith: +)
            let rank = { (login: Login) in
                (login.standing, -counts[login.user, default: 0], login.usedAt)
            }
            if logins.count >= Self.maximumLogins,
                let oldest = logins.min(by: { rank($0.value) < rank($1.value) })
            {
                logins[oldest.key] = nil
            }
            logins[token] = Login(
                user: user, identities: identities, certificate: certificate, isProven: isProven,
                usedAt: now)
        }
        return token
    }

    /// Adds a login without identities, unlocked for writing.
    /// - Returns: the value of the cookie.
    func addAnonymous(at now: Int64) -> String {
        let token = add(nil, [], at: now)
        logins.withLock { $0[token]?.unlockedUntil = now + Self.unlockedMilliseconds }
        return token
    }

    func login(of request: AdminRequest, at now: Int64) -> Login? {
        let found = Self.token(of: request).flatMap { login($0, at: now) }
        return found?.isFor(request) == true ? found : nil
    }

    func login(_ token: String, at now: Int64) -> Login? {
        let found = logins.withLock { $0[token] }
        return found?.isAlive(at: now) == true ? found : nil
    }

    /// Records user activity. Background requests from pages do not count.
    func use(_ request: AdminRequest, at now: Int64) {
        change(request, at: now) { $0.usedAt = now }
    }

    func unlock(_ request: AdminRequest, at now: Int64) {
        change(request, at: now) { $0.unlockedUntil = now + Self.unlockedMilliseconds }
    }

    func lock(_ request: AdminRequest, at now: Int64) {
        change(request, at: now) { $0.unlockedUntil = 0 }
    }

    func end(_ request: AdminRequest) {
        guard let token = Self.token(of: request) else { return }
        logins.withLock { $0[token] = nil }
    }

    private func change(
        _ request: AdminRequest, at now: Int64, _ body: (inout Login) -> Void
    ) {
        guard let token = Self.token(of: request) else { return }
        logins.withLock { logins in
            guard var login = logins[token], login.isAlive(at: now), login.isFor(request) else {
                return
            }
            body(&login)
            logins[token] = login
        }
    }

    // MARK: The cookie

    /// The cookie's name includes the port. Browsers share cookies across all ports of a host, so
    /// logins to servers that are tunnelled to different local ports would otherwise overwrite each
    /// other.
    static func cookieName(of request: AdminRequest) -> String {
        let host = request.headers.first(name: "Host") ?? ""
        let port = host.split(separator: ":", omittingEmptySubsequences: false).last ?? ""
        return "aviary-\(Int(port) ?? 0)"
    }

    private static func token(of request: AdminRequest) -> String? {
        let start = cookieName(of: request) + "="
        for header in request.headers["Cookie"] {
            for pair in header.split(separator: ";") {
                let pair = pair.drop { $0 == " " }
                if pair.hasPrefix(start) { return String(pair.dropFirst(start.count)) }
            }
        }
        return nil
    }

    /// - Parameter token: empty to delete the cookie.
    static func cookie(_ token: String, for request: AdminRequest) -> (String, String) {
        let end = token.isEmpty ? "; Max-Age=0" : ""
        let secure = request.isEncrypted ? "; Secure" : ""
        return (
            "Set-Cookie",
            "\(cookieName(of: request))=\(token); Path=/; HttpOnly; SameSite=Strict\(secure)\(end)"
        )
    }
}
