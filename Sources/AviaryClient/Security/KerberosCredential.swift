import AviaryKerberos

/// How a client logs in with Kerberos (SASL GSSAPI).
///
/// ```swift
/// var configuration = ClientConfiguration()
/// configuration.kerberos = .keytab("/etc/app.keytab", principal: "app@EXAMPLE.COM")
/// ```
///
/// The client loads MIT's `libgssapi_krb5.so.2` when it is created, so this works on Linux only. See
/// <doc:LoggingInWithKerberos>.
public struct KerberosCredential: Hashable, Sendable {
    /// The servers' principal. `_HOST` stands for a server's name as written in the connect string,
    /// in lower case and without a DNS lookup.
    public var serverPrincipal = "zookeeper/_HOST"
    let source: KerberosTickets.Source
    /// Where a command found the login, for the error.
    package var origin: String?

    /// Fetches tickets with a key from a keytab, and fetches new tickets when they expire.
    ///
    /// - Parameters:
    ///   - path: the keytab.
    ///   - principal: nil selects the first principal in the keytab.
    public static func keytab(_ path: String, principal: String? = nil) -> KerberosCredential {
        KerberosCredential(source: .keytab(path, principal: principal))
    }

    /// Uses the tickets obtained with `kinit`. Once they have expired, the client cannot reconnect
    /// until they are renewed.
    ///
    /// - Parameters:
    ///   - name: the cache's name, as in `KRB5CCNAME`; nil selects the default cache.
    ///   - principal: nil selects the cache's default principal.
    public static func ticketCache(
        _ name: String? = nil, principal: String? = nil
    ) -> KerberosCredential {
        KerberosCredential(source: .ticketCache(name, principal: principal))
    }

    /// Selects another `krb5.conf` for the whole process. Call it before any session starts.
    package static func useConfiguration(file: String) {
        KerberosLibrary.useConfiguration(file: file)
    }

    func service(at host: Host) -> String {
        serverPrincipal.replacing(
            "_HOST", with: host.isSocket ? "localhost" : host.name.lowercased())
    }
}
