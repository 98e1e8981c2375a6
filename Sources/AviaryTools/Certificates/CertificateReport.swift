import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviarySystem
import AviaryTLS
import AviaryText

/// The findings of `aviary certificates check`, in the order of the files.
struct CertificateReport {
    private struct Line {
        /// `clients`, `members` or `port`.
        let side: String
        let finding: TLSFinding
    }

    private struct Section {
        let title: String
        var lines: [Line]
    }

    private var sections: [Section] = []
    /// The TLS settings for probing ports: no client certificate, unless the files are a client's.
    private var clientTLS = TLSSettings()

    var isRight: Bool { count(.wrong) == 0 }

    private func count(_ weight: TLSFinding.Weight) -> Int {
        sections.flatMap(\.lines).filter { $0.finding.weight == weight }.count
    }

    // MARK: Checking

    /// - Parameters:
    ///   - path: a configuration file, or a directory created by `aviary init`.
    ///   - client: a client's certificate file, to check whether the servers would accept it.
    mutating func add(_ path: String, client: String?) async throws {
        guard FileKind(path) == .directory else {
            return try addFile(path, clients: client.map { [$0] } ?? [])
        }
        guard SecuredEnsemble.exists(at: path) else {
            throw ConfigurationError(
                file: path, line: nil,
                reason: "this directory was not made by aviary init; name the zoo.cfg in it")
        }
        let ensemble = try SecuredEnsemble(existing: path)
        let active = ensemble.certificateFiles.filter(\.isActive)
        let clients = active.filter { $0.holder.contains("/") }
        // A directory made with `--for` has no zoo.cfg.
        for folder in try ensemble.servers() where !folder.isRevoked && folder.configuration != nil
        {
            let others = active.filter { $0.side == .members && $0.holder != folder.server.folder }
            try addFile(
                "\(folder.path)/zoo.cfg",
                clients: clients.map(\.path) + (client.map { [$0] } ?? []),
                members: others.map(\.path), of: folder)
        }
        for file in clients {
            try addFile("\(ensemble.path)/\(file.holder)/client.properties", clients: [])
        }
        clientTLS = ensemble.administratorSettings
    }

    private mutating func addFile(
        _ file: String, clients: [String], members: [String] = [], of folder: ServerFolder? = nil
    ) throws {
        let text = try ForeignConfiguration.text(at: file)
        let values = try ZooCfg.values(of: text, file: file)
        if JavaClientSettings.describes(values) {
            let settings = JavaClientSettings(
                values: try ClientProperties(text, file: file), file: file)
            let findings = settings.findings()
            sections.append(
                Section(title: file, lines: findings.map { Line(side: "client", finding: $0) }))
            if let own = try? settings.settings() { clientTLS = own }
            return
        }
        let (configuration, _) = try ForeignConfiguration.read(file, in: folder)
        let review = EncryptionReview(configuration, keys: Set(values.keys))
        var lines = review.findings.map { Line(side: "\($0.side)", finding: $0.finding) }
        for client in clients {
            let finding = verify(client, .clients, configuration)
            lines.append(Line(side: "clients", finding: finding))
        }
        for member in members where values["ssl.quorum.keyStore.location"] != nil {
            let finding = verify(member, .members, configuration)
            if finding.weight == .wrong { lines.append(Line(side: "members", finding: finding)) }
        }
        // Findings about clients come first.
        let sorted =
            lines.filter { $0.side == "clients" } + lines.filter { $0.side != "clients" }
        sections.append(Section(title: file, lines: sorted))
    }

    /// Checks whether a server with this configuration would accept the certificate of a connecting
    /// client or member.
    private func verify(_ client: String, _ side: TLSSide, _ configuration: ServerConfiguration)
        -> TLSFinding
    {
        do {
            let settings = try configuration.tlsSettings(side, exists: Files.exists)
            let context = try TLSContext(settings, as: [.server])
            let refusal = try context.refusal(ofCertificateIn: StoreFile(client), as: .client)
            return refusal.map { TLSFinding(.wrong, "\(client) is refused: \($0)") }
                ?? TLSFinding(.right, "\(client) is accepted")
        } catch {
            return TLSFinding(.wrong, "\(error)")
        }
    }

    mutating func ask(_ host: Host) async throws {
        let findings = try await PortProbe(host: host, client: clientTLS).findings()
        sections.append(
            Section(
                title: host.description,
                lines: findings.map { Line(side: "port", finding: $0) }))
    }

    // MARK: Output

    var json: JSONObject {
        let sections = sections.map { section -> JSONObject in
            let findings = section.lines.map {
                ["side": $0.side, "weight": $0.finding.weight.word, "text": $0.finding.text]
            }
            return ["name": section.title, "findings": findings]
        }
        return ["ok": isRight, "sections": sections]
    }

    func print(to output: Output) {
        for section in sections {
            output.line(output.bold(section.title))
            for line in section.lines {
                let weight = line.finding.weight
                let word = weight.word.padded(to: 6)
                let mark =
                    switch weight {
                    case .right: output.good(word)
                    case .wrong: output.bad(word)
                    case .note, .apache: word
                    }
                output.line("  \(line.side.padded(to: 7))  \(mark)  \(line.finding.text)")
            }
            output.line("")
        }
        let wrong = count(.wrong)
        let count = "\(Words.count(wrong, "thing")) \(wrong == 1 ? "is" : "are") wrong."
        output.line(wrong == 0 ? "Nothing is wrong." : count)
    }
}

extension TLSFinding.Weight {
    fileprivate var word: String { self == .right ? "ok" : rawValue }
}
