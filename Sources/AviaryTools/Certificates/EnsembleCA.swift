import AviaryCommandLine
import AviaryIssuing
import AviaryStorage
import AviarySystem
import AviaryTLS

/// The CA for clients or for members, stored in the ensemble's `authority` folder. During a
/// rotation, it consists of an old and a new CA.
///
/// The new CA's certificate and key share one file, whose name records the stage of the rotation.
/// Each stage therefore begins with a single atomic rename, and an interrupted step can be
/// repeated.
struct EnsembleCA {
    enum Side: String, CaseIterable {
        /// Issues the clients' certificates, and the certificates that servers present to clients.
        case clients
        case members

        var trustFile: String { "\(rawValue)-ca.pem" }
        var revocationFile: String { "\(rawValue)-crl.pem" }
        var keyPrefix: String { self == .clients ? "ssl." : "ssl.quorum." }
        var revocationKey: String { keyPrefix + "crlFile" }
    }

    enum Stage: String, CaseIterable {
        /// The new CA is trusted, and the old CA still issues certificates.
        case added
        /// Both CAs are trusted, and the new CA issues certificates.
        case issuing
        /// Only the new CA is trusted, and its files are replacing the old CA's.
        case retiring
    }

    let side: Side
    /// The stage of the rotation; nil if no rotation is in progress.
    private(set) var stage: Stage?
    /// The trusted CAs, oldest first.
    private(set) var trusted: [CertificateAuthority]
    /// The archived CAs.
    private var retired: [CertificateAuthority] = []
    private let folder: String

    var issuer: CertificateAuthority { trusted[stage == .issuing ? 1 : 0] }

    /// Creates a new CA in memory, without writing it.
    init(_ side: Side, of ensemble: String, in folder: String) throws {
        self.side = side
        self.folder = folder
        trusted = [try CertificateAuthority("\(ensemble) \(side) CA", organization: ensemble)]
    }

    init(_ side: Side, readingFrom folder: String) throws(TLSFileError) {
        self.side = side
        self.folder = folder
        trusted = []
        stage = Stage.allCases.first { Files.exists(file(at: $0)) }
        if stage != .retiring {
            trusted.append(
                try CertificateAuthority(
                    certificateFile: "\(folder)/\(side.trustFile)", keyFile: "\(folder)/\(keyFile)")
            )
        }
        if let path = stage.map(file) {
            trusted.append(try CertificateAuthority(certificateFile: path, keyFile: path))
        }
        // An operator may have destroyed a retired key.
        retired = (Files.names(in: folder) ?? []).filter { $0.hasPrefix("retired-\(side)-") }
            .compactMap {
                try? CertificateAuthority(
                    certificateFile: "\(folder)/\($0)/\(side.trustFile)",
                    keyFile: "\(folder)/\($0)/\(keyFile)")
            }.filter { old in !trusted.contains { $0.name == old.name } }
    }

    private var keyFile: String { "\(side)-ca-key.pem" }
    private var revocationPath: String { "\(folder)/\(side.revocationFile)" }
    private func file(at stage: Stage) -> String { "\(folder)/\(side)-ca-\(stage).pem" }

    /// - Parameter prefix: the folder `authority`, with a slash at the end.
    func add(to new: inout NewFolder, under prefix: String) throws {
        new.add(prefix + side.trustFile, try issuer.certificateText)
        new.add(prefix + keyFile, try issuer.keyText, isSecret: true)
        new.add(prefix + side.revocationFile, try revocationText())
    }

    func hasIssued(_ certificate: IssuedCertificate) -> Bool {
        (trusted + retired).contains { $0.hasIssued(certificate) }
    }

    func fingerprints() throws -> [String] { try (trusted + retired).map { try $0.fingerprint } }

    // MARK: Files for servers and clients

    /// - Parameter path: a trust store that the text will replace. CAs that an operator has added
    ///   to that store are kept.
    func trustText(replacing path: String? = nil) throws -> String {
        let present = try path.flatMap {
            Files.exists($0) ? try IssuedCertificate.all(in: $0) : nil
        }
        let foreign = (present ?? []).filter { !$0.facts.name.hasPrefix("CN=\(firstName)") }
        return try (trusted.map { try $0.certificateText } + foreign.map(\.text)).joined()
    }

    /// The revocation lists, one for each trusted CA. A missing file counts as empty, because
    /// directories created by earlier releases have none.
    func revocationText(adding certificates: [IssuedCertificate] = []) throws -> String {
        let previous = try FileText.read(revocationPath) ?? ""
        if Files.exists(revocationPath), let error = TLSFiles.readRevocations(Array(previous.utf8))
        {
            throw TLSFileError(revocationPath, "\(error.problem); restore it from a server's copy")
        }
        // A retired CA's list closes connections from before its rotation.
        let former = try retired.filter {
            try certificates.contains(where: $0.hasIssued)
                || stage != .retiring && previous.contains($0.revocationList(after: previous))
        }
        return try (trusted + former).map {
            try $0.revocationList(after: previous, revoking: certificates)
        }
        .joined()
    }

    func hasRevoked(_ certificate: IssuedCertificate) throws -> Bool {
        guard Files.exists(revocationPath) else { return false }
        return try certificate.isListed(in: revocationPath)
    }

    /// Adds these certificates to the revocation lists, and writes the lists if they have changed.
    func revoke(_ certificates: [IssuedCertificate]) throws {
        try FileText.update(revocationPath, to: revocationText(adding: certificates))
    }

    // MARK: Rotation

    private var firstName: String { "\(issuer.organization) \(side) CA" }

    /// The number in the name of a CA; the first CA has no number, and counts as 1.
    private static func generation(of name: String) -> Int {
        name.prefix { $0 != "," }.split(separator: " ").last.flatMap { Int($0) } ?? 1
    }

    /// Whether a CA of this name comes from a later rotation than this directory's issuing CA.
    func isSuperseded(by name: String) -> Bool {
        name.hasPrefix("CN=\(firstName)")
            && Self.generation(of: name) > Self.generation(of: issuer.name)
    }

    /// The folder that archives the previous CA's files once that CA is retired.
    var retiredFolder: String {
        "\(folder)/retired-\(side)-\(Self.generation(of: trusted[trusted.count - 1].name) - 1)"
    }

    /// Archives the old CA's files, so that an operator can trust that CA again later.
    func archive() throws {
        guard stage == .issuing, !Files.exists(retiredFolder) else { return }
        var new = NewFolder()
        new.add(side.trustFile, try trusted[0].certificateText)
        new.add(keyFile, try trusted[0].keyText, isSecret: true)
        new.add(side.revocationFile, try revocationText())
        try new.write(to: retiredFolder)
    }

    /// Creates the next CA. It needs a distinct name, because a revocation list identifies its CA
    /// by name.
    mutating func addNext() throws {
        let number = Self.generation(of: issuer.name) + 1
        let next = try CertificateAuthority(
            "\(firstName) \(number)", organization: issuer.organization)
        try FileText.replace(
            file(at: .added), with: try next.certificateText + next.keyText, isSecret: true)
        trusted.append(next)
        stage = .added
    }

    mutating func advance(to next: Stage) throws(StorageError) {
        guard let stage, stage != next else { return }
        try FileText.rename(file(at: stage), to: file(at: next))
        self.stage = next
        if next == .retiring { trusted.removeFirst() }
    }

    /// Overwrites the old CA's certificate and key with the new one's.
    mutating func finishRetiring() throws {
        try FileText.replace("\(folder)/\(keyFile)", with: try issuer.keyText, isSecret: true)
        try FileText.replace("\(folder)/\(side.trustFile)", with: try issuer.certificateText)
        try FileText.remove(file(at: .retiring))
        stage = nil
    }
}
