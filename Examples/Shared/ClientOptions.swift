public import ArgumentParser
import AviaryClient
import AviaryTesting
import Glibc

/// How an example connects to ZooKeeper.
public struct ClientOptions: ParsableArguments, Sendable {
    @Option(help: "The ensemble, as host:port,…/chroot. Without it, a demo starts its own server.")
    public var server: String?

    @Option(help: "Connect with TLS, and trust the CAs in this file.")
    var ca: String?

    @Option(
        help: "The client certificate; its key is in the same file, or in NAME.key beside NAME.crt."
    )
    var cert: String?

    @Option(help: "A login, as digest:user:password.")
    var auth: String?

    @Option(help: "Another identity that may use new nodes, as scheme:id; can be repeated.")
    var allow: [String] = []

    public init() {}

    public func validate() throws {
        _ = try servers(at: "")
        for case let file? in [ca, cert] where access(file, R_OK) != 0 {
            throw ValidationError("cannot read \(file)")
        }
    }

    /// These options without `--server`, for a child process.
    public var securityArguments: [String] {
        let options =
            [("--ca", ca), ("--cert", cert), ("--auth", auth)] + allow.map { ("--allow", $0) }
        return options.flatMap { name, value in value.map { [name, $0] } ?? [] }
    }

    /// With a certificate or a login, new nodes are private to it and to the identities of `--allow`.
    public func servers(at connectString: String) throws -> Servers {
        var configuration = ClientConfiguration()
        if ca != nil || cert != nil {
            configuration.tls = ClientTLS(
                authorities: ca.map { .file($0) }, identity: cert.map { .file($0) })
        }
        if let auth {
            let (scheme, credential) = try split(auth, of: "--auth")
            configuration.credentials = [
                AuthCredential(scheme: scheme, credential: Array(credential.utf8))
            ]
        }
        let others = try allow.map { text in
            let (scheme, id) = try split(text, of: "--allow")
            guard scheme == "digest" else { return ACL(.all, ByteString(scheme), ByteString(id)) }
            let (user, password) = try split(id, of: "--allow")
            return ACL.digest(.all, user: user, password: password)
        }
        if cert != nil || auth != nil {
            configuration.defaultACL = ACL.creatorOnly + others
        } else if !others.isEmpty {
            throw ValidationError("--allow needs --cert or --auth")
        }
        return Servers(connectString, configuration: configuration)
    }

    /// Runs `body` with the ensemble of `--server`, or else with an embedded server.
    public func withServers<Result>(_ body: (Servers) async throws -> Result) async throws -> Result
    {
        if let server { return try await body(servers(at: server)) }
        guard ca == nil, cert == nil else { throw ValidationError("TLS needs --server") }
        return try await TestingServer.withServer { server in
            say("a server for this program alone: \(server.connectString)")
            return try await body(servers(at: server.connectString))
        }
    }

    private func split(_ text: String, of option: String) throws -> (String, String) {
        let parts = text.split(separator: ":", maxSplits: 1)
        guard parts.count == 2 else {
            throw ValidationError("\(option) takes a value such as digest:user:password")
        }
        return (String(parts[0]), String(parts[1]))
    }
}
