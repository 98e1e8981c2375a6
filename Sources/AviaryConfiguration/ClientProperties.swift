import AviaryDigests
import AviaryWire

/// The Java client's settings, from the file named by zkCli.sh's `-client-configuration` or from
/// `-Dzookeeper.KEY=VALUE` flags in `CLIENT_JVMFLAGS`. Kafka's client file spells them slightly
/// differently.
///
/// Source: ZKClientConfig, ZooKeeper 3.10.0.
package struct ClientProperties {
    /// The environment variable.
    package static let variable = "CLIENT_JVMFLAGS"

    /// The settings, keyed by lowercase name, without `zookeeper.`.
    private var values: [String: String] = [:]
    private let file: String
    private let isFromFile: Bool

    /// - Parameters:
    ///   - text: the contents of `file`, which override the flags; nil if there is no file.
    ///   - flags: the JVM flags from the environment.
    package init(_ text: String?, file: String, flags: String = "") throws(ConfigurationError) {
        self.file = text == nil ? Self.variable : file
        isFromFile = text != nil
        let prefix = "zookeeper."
        var all: [(String, String)] = JavaOptions.properties(in: flags).filter {
            $0.0.hasPrefix(prefix)
        }
        all += try ZooCfg.entries(of: text ?? "", file: file).map { ($0.key, $0.value) }
        for (name, value) in all {
            values[String(name.lowercased().trimmingPrefix(prefix))] = value
        }
    }

    package subscript(name: String) -> String? {
        values[name.lowercased()].flatMap { $0.isEmpty ? nil : $0 }
    }

    /// - Throws: if the settings are ambiguous, rather than falling back to plaintext.
    package func isSecure() throws(ConfigurationError) -> Bool {
        let switches = ["client.secure", "ssl.client.enable"].compactMap { key in
            self[key].map { (key: key, value: $0.lowercased().filter { $0 != "\"" && $0 != "'" }) }
        }
        if let odd = switches.first(where: { Bool($0.value) == nil }) {
            throw ConfigurationError(
                file: file, line: nil,
                reason: "zookeeper.\(odd.key)=\(odd.value.onOneLine) is neither true nor false")
        }
        if switches.isEmpty, isFromFile, keys.keyStore.location ?? keys.trustStore.location != nil {
            throw ConfigurationError(
                file: file, line: nil,
                reason:
                    "names certificates, and does not turn TLS on; add zookeeper.client.secure=true, or "
                    + "=false for plaintext")
        }
        return switches.contains { $0.value == "true" }
    }

    package var keys: TLSKeys {
        var keys = TLSKeys()
        let ownStore = store("ssl.client.keyStore")
        keys.keyStore = ownStore.location == nil ? store("ssl.keyStore") : ownStore
        keys.trustStore = store("ssl.trustStore")
        keys.enabledProtocols = self["ssl.enabledProtocols"] ?? self["ssl.enabled.protocols"]
        keys.protocolName = self["ssl.protocol"]
        keys.hostnameVerification =
            self["ssl.hostnameVerification"]?.lowercased() != "false"
            && values["ssl.endpoint.identification.algorithm"] != ""
        return keys
    }

    private func store(_ name: String) -> TLSKeys.Store {
        TLSKeys.Store(
            location: self["\(name).location"], keyLocation: self["\(name).keyLocation"],
            password: self["\(name).password"].map(Secret.init),
            passwordPath: self["\(name).passwordPath"])
    }
}
