import AviaryConfiguration
import AviaryCore
import AviaryDigests
import AviaryKerberos
import AviarySockets
import AviarySystem
import NIOCore
import Zab

/// A server's Kerberos login, from one section of its JAAS file. All methods block and are meant
/// for startup. None contacts the KDC.
struct KerberosService {
    let login: KerberosLogin
    let defaultRealm: String?
    private let configuration: ServerConfiguration

    /// Loads the library. Nil if the section has no `Krb5LoginModule`.
    init?(section: String, _ configuration: ServerConfiguration) throws(ConfigurationError) {
        guard let file = configuration.security.jaasFile,
            let login = try KerberosLogin(
                section: section, jaas: try SASLPolicy.read(file), file: file,
                properties: configuration.security.javaProperties.exposed)
        else { return nil }
        self.login = login
        self.configuration = configuration
        let keys = configuration.security.kerberos
        if let path = keys.configurationFile, Environment["KRB5_CONFIG"] != path {
            // Check that the file is readable: the library would silently ignore it otherwise.
            _ = try SASLPolicy.read(path, mayBeLatin1: true)
            KerberosLibrary.useConfiguration(file: path)
        }
        do {
            defaultRealm = try KerberosLibrary.defaultRealm()
        } catch {
            throw login.error("needs Kerberos: \(error)")
        }
        if keys.requiresDefaultRealm, defaultRealm == nil {
            throw login.error("needs a default_realm in krb5.conf, as requireKerberosConfig=true")
        }
    }

    /// The acceptor, which verifies logins with the keys in the keytab, and its principal.
    func acceptor() throws(ConfigurationError) -> (acceptor: KerberosAcceptor, principal: String) {
        guard login.usesKeytab else {
            throw login.error("needs a keytab to accept logins; add useKeyTab=true keyTab=\"PATH\"")
        }
        guard let written = login.principal, KerberosPrincipal(written)?.host != nil else {
            throw login.error(
                "needs a principal with a host, as in principal=\"zookeeper/_HOST\"; it has "
                    + (login.principal ?? "none"))
        }
        return try findInKeytab(written)
    }

    /// The source of this server's tickets for connections to other members.
    func ticketSource() throws(ConfigurationError) -> KerberosTickets.Source {
        guard login.prefersKeytab else {
            let principal = login.principal.flatMap { candidates(for: $0).first }
            return .ticketCache(login.ticketCache, principal: principal)
        }
        guard let written = login.principal else {
            throw login.error("has no principal; add one, as in principal=\"zookeeper/_HOST\"")
        }
        return .keytab(login.keytab, principal: try findInKeytab(written).1)
    }

    private func findInKeytab(
        _ written: String
    ) throws(ConfigurationError) -> (KerberosAcceptor, String) {
        let principals = candidates(for: written)
        var reason = ""
        for principal in principals {
            do {
                let acceptor = try KerberosAcceptor(
                    principal: principal, keytab: login.keytab, replayCache: replayCache)
                return (acceptor, principal)
            } catch {
                reason = error.description
            }
        }
        let keytab = login.keytab
        var failure = login.error(
            "has no key for \(principals.joined(separator: " or ")) in \(keytab): \(reason); "
                + "list its keys with: klist -k \(keytab)")
        do { try Files.checkAccess(to: keytab) } catch {
            failure.isDenied = error == .permissionDenied
        }
        throw failure
    }

    /// The principals that `_HOST` may stand for: the hosts of this member's `server.N` line, then
    /// the machine's name, each followed by its name in reverse DNS.
    ///
    /// Deviation: Apache does not replace `_HOST` in a JAAS file.
    private func candidates(for principal: String) -> [String] {
        guard principal.contains("_HOST") else { return [principal] }
        let own = configuration.ensemble?.member(configuration.core.server)?.addresses ?? []
        let listed = own.map { PeerAddress.Endpoint($0.host, 0) }.filter { !$0.isWildcard }
        var principals: [String] = []
        for host in listed.map(\.host) + [Environment.machine.host] {
            for name in [host, Self.canonicalName(of: host)].compactMap(\.self) {
                let candidate = principal.replacing("_HOST", with: name.lowercased())
                if !principals.contains(candidate) { principals.append(candidate) }
            }
        }
        return principals
    }

    /// Resolves a host like Java's `getCanonicalHostName`. Returns nil if a lookup fails.
    static func canonicalName(of host: String) -> String? {
        (try? SocketAddress.all(ofHost: host, port: 0))?.first?.reverseName
    }

    /// The replay cache to use. The library's default is in `/var/tmp`, which may be read-only. The
    /// library's environment variables still apply.
    private var replayCache: String? {
        let variables = ["KRB5RCACHENAME", "KRB5RCACHETYPE", "KRB5RCACHEDIR"]
        return variables.contains { Environment[$0] != nil }
            ? nil : "\(configuration.dataDir)/krb5.rcache2"
    }
}
