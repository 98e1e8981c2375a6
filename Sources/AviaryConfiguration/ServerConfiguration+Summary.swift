import AviaryCore
import AviaryStorage
import AviarySystem
import AviaryWire
import Zab

/// The output of `aviary config check`.
extension ServerConfiguration {
    /// A few lines on how the server would start.
    package var summary: String {
        """
        \(role)
        clients connect to \(clientAddress)
        \(directories)
        """
    }

    private var clientAddress: String {
        guard clientPort < 0 else { return "\(clientEndpoint(port: clientPort))" }
        let host = encryption.secureClientPortAddress ?? "0.0.0.0"
        return "\(PeerAddress.Endpoint(host, encryption.secureClientPort)), with TLS only"
    }

    private var role: String {
        guard let ensemble else { return "a standalone server" }
        let others = ensemble.members.filter { $0.id != core.server }.map(\.id.description)
        let kind =
            ensemble.member(core.server).map { $0.isObserver ? "an observer" : "a voter" }
            ?? "a follower without a vote"
        let company = others.isEmpty ? "alone" : "with \(others.joined(separator: ", "))"
        return "server \(core.server), \(kind) in an ensemble, \(company)"
    }

    private var directories: String {
        let log = dataLogDir == dataDir ? "" : ", transaction log in \(dataLogDir)"
        let path = "\(dataDir)/\(Recovery.versionDirectory)"
        let isNew = !Files.exists(path)
        return "data in \(dataDir)\(log)" + (isNew ? "; there is none yet" : "")
    }

    /// The settings that differ from the defaults, as written in `zoo.cfg`. Secrets are redacted.
    package var changedSettings: [(key: String, value: String)] {
        ConfigurationKey.sections.flatMap(\.keys).compactMap { key in
            guard let (value, isDefault) = shownValue(of: key), !isDefault else { return nil }
            return (key.name, value)
        }
    }

    /// A setting's value as written in `zoo.cfg`, with secrets redacted; nil if the key is not a
    /// setting.
    package func shownValue(of key: ConfigurationKey) -> (text: String, isDefault: Bool)? {
        guard let setting = key.setting else { return nil }
        var defaults = ServerConfiguration(dataDir: "", clientPort: -1)
        defaults.dataLogDir = dataDir
        let value = setting.text(in: self)
        let isDefault = value == setting.text(in: defaults)
        return (SecretSetting.redacted(value, of: key.name), isDefault)
    }
}
