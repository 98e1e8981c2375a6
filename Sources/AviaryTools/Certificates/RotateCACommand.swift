import ArgumentParser
import AviaryCommandLine
import AviaryIssuing
import AviaryTLS
import AviaryText

struct RotateCACommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rotate-ca",
        abstract: "Replace the CAs and all certificates, without an outage.",
        discussion: """
            A rotation has three steps. Each lists the files to copy; every server and client \
            must have loaded them before the next step. The command asks the servers, and \
            refuses a step that they are not ready for; it warns of those that it cannot ask. \
            Clients cannot be asked. An interrupted step can be run again.

              add      makes new CAs, which are trusted beside the old ones
              reissue  replaces every certificate with one from the new CAs
              retire   removes the old CAs from the trust stores, and archives them

            To readmit clients that still have certificates from the retired CA, append \
            clients-ca.pem and clients-crl.pem from authority/retired-clients-N to the servers' \
            files of the same names. N is 1 after the first rotation. The servers then accept \
            every unrevoked certificate from that CA again. The folder retired-clients-N also \
            contains the old CA's key, so delete the folder when you no longer need it.

            With --json there is one object: step, and files (the paths to copy).

            Examples:
              aviary certificates rotate-ca orders add
                  The first step, for both CAs.
              aviary certificates rotate-ca orders add --only members
                  Only the members' CA, which no client knows.

            Exit status: 0 the files are written, and remain to be copied; 2 wrong usage, a step \
            out of order or ahead of the servers, or a file could not be read or written.
            """)

    enum Step: String, CaseIterable, ExpressibleByArgument {
        case add
        case reissue
        case retire
    }

    @Argument(help: "A directory made by aviary init.", completion: .directory)
    var directory: String

    @Argument(help: "The step to take.")
    var step: Step

    @Option(help: ArgumentHelp("Rotate one CA only.", valueName: "ca"))
    var only: EnsembleCA.Side?

    @Flag(help: "Do not ask the servers what they have loaded.")
    var offline = false

    @Flag(help: "One JSON object for scripts.")
    var json = false

    func run() async throws {
        let deployment = try await SecuredEnsemble.consultServers(
            of: directory, isOffline: offline, isRotating: true)
        try SecuredEnsemble.change(at: directory) { ensemble, output in
            let sides = try sides(of: ensemble)
            for side in sides { try checkOrder(side, ensemble) }
            for side in sides { try checkServers(side, ensemble, deployment) }
            let paths = try sides.flatMap { try takeStep($0, &ensemble) }
            if json { return output.json(["step": step.rawValue, "files": paths]) }
            for side in sides { output.line(summary(of: ensemble[side])) }
            output.line("")
            try Delivery(ensemble: ensemble, paths: paths).print(to: output)
            output.line(whatFollows)
        }
    }

    /// The CAs to rotate: the clients', the members', or both. Steps after `add` apply only to a CA
    /// whose rotation is in progress.
    private func sides(of ensemble: SecuredEnsemble) throws(UsageError) -> [EnsembleCA.Side] {
        let sides = EnsembleCA.Side.allCases.filter {
            (only ?? $0) == $0 && (step == .add || ensemble[$0].stage != nil)
        }
        if sides.isEmpty {
            throw UsageError("no rotation is under way; start one with: \(command(.add))")
        }
        return sides
    }

    private func checkOrder(_ side: EnsembleCA.Side, _ ensemble: SecuredEnsemble) throws {
        let stage = ensemble[side].stage
        let due: Step =
            switch stage {
            case nil: .add
            case .added: .reissue
            case .issuing: try outdated(side, ensemble).isEmpty ? .retire : .reissue
            case .retiring: .retire
            }
        let isRepeated = step == .add && stage == .added || step == .reissue && stage == .issuing
        guard step == due || isRepeated else {
            throw UsageError("the next step for the \(side)' CA is: \(command(due))")
        }
    }

    /// Checks that the servers are ready for the step. They must trust the new CA before it issues
    /// certificates, and must use its certificates before the old CA is retired.
    private func checkServers(
        _ side: EnsembleCA.Side, _ ensemble: SecuredEnsemble, _ deployment: Deployment
    ) throws {
        guard step != .add, let next = ensemble[side].trusted.last else { return }
        let behind = try deployment.servers(side) { server, loaded in
            guard step == .retire else { return loaded.trusted.contains(try next.fingerprint) }
            return try ensemble.certificateFiles.filter { $0.holder == server && $0.side == side }
                .flatMap { try [$0.certificate()] + $0.replacedCertificates() }
                .contains { $0.fingerprint == loaded.certificate && next.hasIssued($0) }
        }
        if behind.isEmpty { return }
        let previous: Step = step == .retire ? .reissue : .add
        throw UsageError(
            "the files of the step \(previous) are not loaded yet on \(behind.joined(separator: ", ")); "
                + "copy them, wait 10 seconds, and try again. To list them, run: \(command(previous))"
        )
    }

    /// - Returns: the files to copy.
    private func takeStep(_ side: EnsembleCA.Side, _ ensemble: inout SecuredEnsemble) throws
        -> [String]
    {
        switch step {
        case .add:
            if ensemble[side].stage == nil { try ensemble[side].addNext() }
            return try ensemble.publishTrust(side)
        case .reissue:
            // Publish the trust stores again, in case the `add` step was interrupted.
            _ = try ensemble.publishTrust(side)
            try ensemble[side].advance(to: .issuing)
            try ensemble.renew(try outdated(side, ensemble))
            return ensemble.certificateFiles.filter { $0.side == side && $0.isActive }.map(\.path)
        case .retire:
            try ensemble[side].archive()
            try ensemble[side].advance(to: .retiring)
            let paths = try ensemble.publishTrust(side)
            try ensemble[side].finishRetiring()
            return paths
        }
    }

    /// The certificates that the old CA has issued.
    private func outdated(_ side: EnsembleCA.Side, _ ensemble: SecuredEnsemble) throws
        -> [CertificateFile]
    {
        try ensemble.certificateFiles.filter {
            try $0.side == side && $0.isActive
                && ensemble[side].trusted[0].hasIssued($0.certificate())
        }
    }

    private func summary(of authority: EnsembleCA) -> String {
        let name = authority.trusted.last?.name ?? ""
        return switch step {
        case .add: "Added \(name)"
        case .reissue: "Reissued the certificates with \(name)"
        case .retire:
            "Only \(name) is trusted now; the old CA is kept in \(authority.retiredFolder)"
        }
    }

    private var whatFollows: String {
        switch step {
        case .add: "When all have loaded these files, run: \(command(.reissue))"
        case .reissue: "When all have loaded these files, run: \(command(.retire))"
        case .retire:
            "Open connections stay open. If a key has leaked, restart the servers one at a time."
        }
    }

    private func command(_ step: Step) -> String {
        "aviary certificates rotate-ca \(Words.forShell(directory)) \(step)"
            + (only.map { " --only \($0)" } ?? "")
    }
}

extension EnsembleCA.Side: ExpressibleByArgument {}
