import AviaryIssuing
import Foundation
import TestSupport
import Testing
import X509

@testable import AviaryTLS

@Suite(.unit)
struct CertificateAuthorityTests {
    private let authority: CertificateAuthority
    private let folder = TemporaryFolder()

    init() throws {
        authority = try CertificateAuthority("orders clients CA", organization: "orders")
    }

    private func verifier() throws -> CertificateVerifier {
        let file = try folder.write(authority.certificateText, to: "ca.pem")
        return CertificateVerifier(trust: try TrustStore(StoreFile(file)))
    }

    private func entry(_ text: String) throws -> KeyEntry {
        try KeyStore(StoreFile(try folder.write(text, to: "own.pem"))).entries[0]
    }

    @Test func `a server certificate is valid only for its hosts and the server role`() throws {
        let hosts = ["zk1.example", "10.0.0.5", "fd00::5"]
        let request = CertificateRequest("zk1.example", hosts: hosts, roles: [.server])
        let server = try entry(try authority.issue(request))
        let verifier = try verifier()
        #expect(server.certificate.hosts == hosts)
        for host in hosts {
            let refusal = verifier.refusal(of: server.chain, as: [.server], names: [host])
            #expect(refusal == nil)
        }
        #expect(
            verifier.refusal(of: server.chain, as: [.server], names: ["zk2.example"]) != nil)
        #expect(verifier.refusal(of: server.chain, as: [.client]) != nil)
    }

    @Test func `a client certificate has the expected subject, issuer, role and lifetime`() throws {
        let client = try entry(try authority.issue(CertificateRequest("app", roles: [.client])))
        let facts = CertificateFacts(client.certificate)
        #expect(facts.name == "CN=app,O=orders")
        #expect(facts.issuer == "CN=orders clients CA,O=orders")
        #expect(facts.roles == [.client])
        // A day less for the leeway at the beginning.
        #expect(facts.daysLeft == 824)
        #expect(client.apacheNote == nil)
    }

    @Test func `another authority's certificates are refused`() throws {
        let other = try CertificateAuthority("orders members CA", organization: "orders")
        let member = try entry(
            try other.issue(CertificateRequest("zk1.example", roles: [.client, .server])))
        #expect(try verifier().refusal(of: member.chain, as: [.client]) != nil)
    }

    @Test func `a renewed certificate keeps its details but has a new key and serial`() throws {
        let request = CertificateRequest(
            "zk1.example", hosts: ["zk1.example", "::1"], roles: [.server, .client])
        let old = try authority.issue(request)
        let path = try folder.write(old, to: "old.pem")
        let renewed = try entry(try authority.renewal(of: .first(in: path))).certificate
        #expect(try CertificateFacts(renewed) == CertificateFacts(entry(old).certificate))
        let new = try Certificate(derEncoded: renewed.der)
        let before = try Certificate(derEncoded: entry(old).certificate.der)
        #expect(new.publicKey != before.publicKey)
        #expect(new.serialNumber != before.serialNumber)
    }

    @Test func `a CA does not claim certificates from another CA with the same name`() throws {
        let other = try CertificateAuthority("orders clients CA", organization: "orders")
        let path = try folder.write(
            other.issue(CertificateRequest("app", roles: [.client])), to: "app.pem")
        let issued = try IssuedCertificate.first(in: path)
        #expect(!authority.hasIssued(issued))
        #expect(other.hasIssued(issued))
    }

    @Test func `a saved CA loads only with its own key`() throws {
        let certificate = try folder.write(authority.certificateText, to: "ca.pem")
        let key = try folder.write(authority.keyText, to: "ca-key.pem")
        let again = try CertificateAuthority(certificateFile: certificate, keyFile: key)
        #expect(again.organization == "orders")
        let issued = try again.issue(CertificateRequest("app", roles: [.client]))
        let read = try IssuedCertificate.first(in: try folder.write(issued, to: "app.pem"))
        #expect(authority.hasIssued(read))

        let other = try CertificateAuthority("orders clients CA", organization: "orders")
        let wrong = try folder.write(other.keyText, to: "other-key.pem")
        #expect(throws: TLSFileError(wrong, "is not the key of \(certificate)")) {
            try CertificateAuthority(certificateFile: certificate, keyFile: wrong)
        }
    }
}

/// A directory that is there as long as its owner.
final class TemporaryFolder: Sendable {
    let path: String

    init() {
        path = FileManager.default.temporaryDirectory.appending(path: "aviary-\(UUID())").path
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }

    func write(_ text: String, to name: String) throws -> String {
        try FileManager.default.createDirectory(
            atPath: path, withIntermediateDirectories: true)
        let file = "\(path)/\(name)"
        try text.write(toFile: file, atomically: true, encoding: .utf8)
        return file
    }
}
