package import AviaryWire

extension Identity {
    /// Nil unless the text has a scheme.
    package init?(settingText text: String) {
        let parts = text.split(separator: ":", maxSplits: 1).map { ByteString(String($0)) }
        guard parts.count == 2 else { return nil }
        self.init(scheme: parts[0], id: parts[1])
    }

    /// The identity as the value of a setting.
    package var settingText: String { "\(scheme):\(id)" }
}
