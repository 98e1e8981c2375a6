package import AviaryWire

/// A server's answer to `srvr`, which is the same for Aviary and Apache.
package struct ServerSummary: Sendable {
    /// The lines of the form `Name: value`, by name.
    private var fields: [String: String] = [:]
    /// Whether the server has answered that it does not serve.
    package private(set) var isWithoutQuorum = false

    package init(_ answer: String = "") {
        isWithoutQuorum = Self.deniesService(answer)
        for line in answer.split(whereSeparator: \.isNewline) {
            guard let separator = line.firstRange(of: ": ") else { continue }
            fields[String(line[..<separator.lowerBound])] = String(line[separator.upperBound...])
        }
    }

    /// Whether this is what a server without a quorum answers, to `srvr` or to another word.
    package static func deniesService(_ answer: String) -> Bool {
        answer.contains("not currently serving")
    }

    package subscript(name: String) -> String? {
        get { fields[name] }
        set { fields[name] = newValue }
    }

    package var mode: ServerMode? { self["Mode"].flatMap(ServerMode.init) }

    package var zxid: Zxid? {
        guard let text = self["Zxid"], text.hasPrefix("0x") else { return nil }
        return UInt64(text.dropFirst(2), radix: 16).map { Zxid(Int64(bitPattern: $0)) }
    }

    /// The version number, such as 3.9.5, and whether the server is Aviary.
    package var version: (number: String, isAviary: Bool)? {
        guard let text = self["Zookeeper version"] else { return nil }
        return (String(text.prefix { $0 != "-" && $0 != "," }), text.contains("aviary"))
    }
}
