import AviaryConfiguration
import AviaryCore
import AviaryServer
import AviarySystem
import AviaryText
import AviaryWire
import NIOCore
import NIOHTTP1

/// Handles console login, and unlocking a login for writing.
struct ConsoleAccounts: Sendable {
    let monitor: Monitor
    let logins: ConsoleLogins
    let settings: AdminConfiguration
    private var now: Int64 { Clock.now.monotonicMilliseconds }

    private static let maximumNameBytes = 256

    /// The requester's account, with the current state of its login.
    func account(_ request: AdminRequest) -> AdminResponse {
        var principal = request.principal
        principal.login = logins.login(of: request, at: now)
        return .json(json(of: principal, request))
    }

    func logOut(_ request: AdminRequest) -> AdminResponse {
        logins.end(request)
        var response = account(request)
        response.headers = [ConsoleLogins.cookie("", for: request)]
        return response
    }

    private struct Unlock: Decodable {
        let anonymous: Bool?
    }

    func unlock(_ request: AdminRequest) -> AdminResponse {
        if request.principal.login == nil, request.decodedBody(as: Unlock.self)?.anonymous == true,
            mayUnlockAnonymously(request)
        {
            return admit(request, logins.addAnonymous(at: now))
        }
        if let (reason, status) = request.principal.refusalToUnlock(by: monitor) {
            return .error(reason, status)
        }
        logins.unlock(request, at: now)
        return account(request)
    }

    func lock(_ request: AdminRequest) -> AdminResponse {
        logins.lock(request, at: now)
        return account(request)
    }

    /// A visitor may skip the login only where a made-up digest user could log in, so skipping it
    /// gives nobody more access.
    private func mayUnlockAnonymously(_ request: AdminRequest) -> Bool {
        guard Self.refusalToLogIn(request) == nil, request.foreignHost == nil,
            monitor.permits(.edit, by: request.principal.caller)
        else { return false }
        let madeUp = monitor.read { core in
            core.identities(
                scheme: "digest", auth: Array("anonymous:".utf8), from: request.remote, own: [])
        }
        return madeUp?.isEmpty == false
    }

    private func json(of principal: AdminPrincipal, _ request: AdminRequest) -> AdminJSON {
        let names = principal.login?.identities ?? []
        let isAdministrator = monitor.permits(.seePrivate, by: principal.caller)
        let snapshot = monitor.permits(.downloadSnapshot, by: principal.caller)
        let hidden = monitor.refusal(to: .browse, by: principal.caller)?.message
        // The count would confirm an outsider's guess of a password.
        let nodeCount = hidden == nil ? monitor.read { $0.nodeCount(naming: names) } : 0
        return .object([
            ("user", (principal.login?.user).map { AdminJSON.string($0) } ?? .null),
            ("mayUnlockAnonymously", .bool(mayUnlockAnonymously(request))),
            ("certificate", request.certificate.map { .string($0) } ?? .null),
            // The digest scheme accepts any password, so a digest identity does not count as
            // verified.
            ("verified", .bool(names.contains { $0.scheme != "digest" })),
            ("superuser", .bool(principal.identities.contains { $0.isSuperUser })),
            ("administrator", .bool(isAdministrator)), ("nodes", .number(nodeCount)),
            ("snapshot", snapshot ? .string("\(settings.commandPath)/snapshot") : .null),
            ("readOnly", .bool(settings.isConsoleReadOnly)),
            ("unlocked", .integer(principal.login?.unlockedMilliseconds(at: now) ?? 0)),
            ("refusal", Self.refusalToLogIn(request).map { .string($0) } ?? .null),
            ("hidden", hidden.map { .string($0) } ?? .null),
        ])
    }

    /// Refuses logins that would send a password over the network in plaintext.
    private static func refusalToLogIn(_ request: AdminRequest) -> String? {
        if request.isEncrypted || request.remote.isLoopback { return nil }
        return
            "Your password would cross the network unencrypted. Use a tunnel (ssh -L 8080:127.0.0.1:8080), or set "
            + "admin.portUnification for https."
    }

    // MARK: Logging in

    private struct Login: Decodable {
        let certificate: Bool?
        let user: String?
        let password: String?
    }

    func logIn(_ request: AdminRequest) -> AdminResponse {
        if let refusal = Self.refusalToLogIn(request) { return .error(refusal, .forbidden) }
        let login = request.decodedBody(as: Login.self)
        if login?.certificate == true { return logInByCertificate(request) }
        guard let user = login?.user, let password = login?.password, !user.isEmpty,
            !user.contains(":")
        else { return .error("Name a user, without a colon, and a password.", .badRequest) }
        guard user.utf8.count <= Self.maximumNameBytes else {
            return .error("A name has at most \(Self.maximumNameBytes) bytes.", .badRequest)
        }
        return logIn(user, password, request)
    }

    private func logInByCertificate(_ request: AdminRequest) -> AdminResponse {
        guard let name = request.certificate else {
            return .error("This browser presented no client certificate.", .forbidden)
        }
        let identities = monitor.read { core in
            core.identities(ofCertificate: ByteString(name))
        }
        return admit(
            request, logins.add(name, identities, certificate: name, isProven: true, at: now))
    }

    /// Any password yields a digest identity. A SASL user's correct password adds a sasl identity.
    private func logIn(
        _ user: String, _ password: String, _ request: AdminRequest
    ) -> AdminResponse {
        let (digest, sasl) = monitor.read { core in
            (
                core.identities(
                    scheme: "digest", auth: Array("\(user):\(password)".utf8),
                    from: request.remote, own: request.principal.own), core.sasl
            )
        }
        let isSASLUser = sasl.isCorrect(user: user, password: password)
        let isDigestUser = digest?.last.flatMap { own in
            monitor.read { core in core.isCorrect(digest: own) }
        }
        let isCorrect = isSASLUser == true || isDigestUser == true
        if isSASLUser != nil || isDigestUser != nil {
            let attempt = LoginAttempt(
                scheme: isSASLUser == nil ? "digest" : "sasl", user: ByteString(user),
                credential: ByteString("\(user):\(password)"), from: request.remote)
            guard monitor.admit(attempt, isCorrect: isCorrect) else { return .throttled }
        }
        let identities = (digest ?? []).adding(
            isSASLUser == true ? sasl.identities(of: ByteString(user)) : [])
        if identities.isEmpty {
            return .error(
                sasl.begin == nil
                    ? "Password login is disabled: DigestAuthenticationProvider.enabled is false."
                    : "Wrong user name or password.", .forbidden)
        }
        let isProven = monitor.recognizes(identities)
        // Another site's page could make up a password. It cannot reach a plaintext port from an https
        // origin, so such a login has come through a proxy.
        let isProxied = request.headers.first(name: "Origin")?.hasPrefix("https://") == true
        if let host = request.foreignHost, !isProven, !isProxied {
            return .error(BrowserGuard.advice(onForeign: host), .forbidden)
        }
        return admit(request, logins.add(user, identities, isProven: isProven, at: now))
    }

    private func admit(_ request: AdminRequest, _ token: String) -> AdminResponse {
        var principal = request.principal
        principal.login = logins.login(token, at: now)
        var response = AdminResponse.json(json(of: principal, request))
        response.headers = [ConsoleLogins.cookie(token, for: request)]
        return response
    }
}
