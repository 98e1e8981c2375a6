import AviaryConfiguration
import AviarySystem
import AviaryTLS

/// The TLS settings in a Java client's `client.properties`.
struct JavaClientSettings {
    let values: ClientProperties
    let file: String

    /// Whether these properties configure a client rather than a server.
    static func describes(_ values: [String: String]) -> Bool {
        values["dataDir"] == nil
            && values.keys.contains {
                $0.contains("client.secure") || $0.contains("clientCnxnSocket")
                    || $0.hasPrefix("zookeeper.ssl.")
            }
    }

    func settings() throws(ConfigurationError) -> TLSSettings {
        var configuration = ServerConfiguration(dataDir: "", clientPort: -1)
        configuration.file = file
        configuration.encryption.clients = values.keys
        return try configuration.tlsSettings(.clients, exists: Files.exists)
    }

    func findings() -> [TLSFinding] {
        var findings = keyFindings
        do {
            let context = try TLSContext(try settings(), as: [.client])
            if let own = context.certificate {
                findings.append(
                    TLSFinding(.right, "connects as \(own.name); expires \(own.lastDay)"))
            }
            findings += context.checkOwnCertificates(
                as: [.client], names: [], areEqual: false)
            findings += context.remarks
        } catch {
            findings.append(TLSFinding(.wrong, "\(error)"))
        }
        return findings
    }

    private var keyFindings: [TLSFinding] {
        var findings: [TLSFinding] = []
        let netty = "org.apache.zookeeper.ClientCnxnSocketNetty"
        if (values["client.secure"] ?? values["ssl.client.enable"])?.lowercased() != "true" {
            findings.append(
                TLSFinding(
                    .wrong, "the client connects without TLS; add zookeeper.client.secure=true"))
        } else if values["clientCnxnSocket"] != netty {
            findings.append(
                TLSFinding(
                    .wrong,
                    "the client connects without TLS in spite of client.secure; add "
                        + "zookeeper.clientCnxnSocket=\(netty)"))
        }
        if values.keys.keyStore.location == nil {
            findings.append(
                TLSFinding(
                    .note,
                    "the client has no certificate, and most servers want one; add "
                        + "zookeeper.ssl.keyStore.location"))
        }
        return findings
    }
}
