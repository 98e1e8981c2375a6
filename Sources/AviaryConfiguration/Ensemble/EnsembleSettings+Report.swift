package import AviaryWire

extension EnsembleSettings {
    /// What one member's `conf` says about its settings and their sources.
    package struct Report: Hashable, Sendable {
        private static let key = "ensembleSettings"

        /// The last change of the node that the member has applied; zero if there is no node.
        package var zxid = Zxid.zero
        /// The node's lines that are in force.
        package var node = EnsembleSettings()
        /// The file's lines that are in force. A password's hash is replaced by `HASH`.
        package var file = EnsembleSettings()
        /// The file's tenants and grants that are not in force, because the node's take their place.
        package var overridden = EnsembleSettings()
        /// One message for each line that the member cannot use.
        package var skipped: [String] = []

        init() {}

        /// Returns nil if the member ignores the node.
        package init?(conf: String) {
            var values: [String: String] = [:]
            for line in conf.utf8.split(separator: UInt8(ascii: "\n")) {
                guard let end = line.firstIndex(of: UInt8(ascii: "=")) else { continue }
                values[String(decoding: line[..<end], as: UTF8.self)] =
                    String(decoding: line[end...].dropFirst(), as: UTF8.self)
            }
            self.init(conf: values)
        }

        /// - Parameter conf: the lines, each split at its first `=`.
        package init?(conf: [String: String]) {
            guard conf[Self.key] != nil else { return nil }
            func section(_ name: String) -> EnsembleSettings {
                let prefix = "\(Self.key).\(name)."
                let lines = conf.filter { $0.key.hasPrefix(prefix) }.map {
                    "\($0.key.dropFirst(prefix.count))=\($0.value)\n"
                }
                return EnsembleSettings(stored: Array(lines.joined().utf8))
            }

            let digits = conf["\(Self.key).zxid"]?.dropFirst("0x".count) ?? ""
            zxid = Zxid(Int64(digits, radix: 16) ?? 0)
            node = section("node")
            file = section("file")
            overridden = section("overridden")
            let messages = section("skipped")
            skipped = messages.keys.indices.compactMap { messages["\($0 + 1)"] }
        }

        /// Whether the member's file has a key that begins with `prefix`, in force or not.
        package func fileDefines(prefix: String) -> Bool {
            (file.keys + overridden.keys).contains { $0.hasPrefix(prefix) }
        }

        /// The first lines in `conf`, which tell that a member honours the node.
        package static func heading(zxid: Zxid) -> String {
            "\(key)=\(EnsembleSettings.path)\n\(key).zxid=0x\(String(zxid.rawValue, radix: 16))\n"
        }

        /// The lines in `conf` after the heading.
        var text: String {
            let messages = zip(1..., skipped).map {
                ZooCfg.line("\(Self.key).skipped.\($0)", $1) + "\n"
            }
            return node.text(prefix: "\(Self.key).node.") + file.text(prefix: "\(Self.key).file.")
                + overridden.text(prefix: "\(Self.key).overridden.") + messages.joined()
        }
    }
}
