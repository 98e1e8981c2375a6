/// Addresses as users write them. Other systems keep a login in theirs, as in
/// `zk://user:password@host` or `host:2181?user=ops&password=secret`.
///
/// A password can contain any separator, so no part of an invalid address is ever printed.
package enum AddressText {
    static let mask = "***"
    private static let secretWords = ["pass", "pwd", "secret", "auth"]

    /// A word that is not known to be an address, as it may be printed.
    package static func hidingPassword(in word: String) -> String {
        // Scalars, because a combining mark would merge with the separator before it.
        let plain = word.lowercased().replacing("%3a", with: ":").replacing("%40", with: "@")
        let hasLogin = plain.unicodeScalars.drop { $0 != ":" }.contains("@")
        return hasLogin || hasOptions(word) ? ConnectString.shown(word) : word
    }

    /// Whether the text has settings in it, as in `?user=ops` or `;password=secret`.
    static func hasOptions(_ text: String) -> Bool {
        guard let last = text.unicodeScalars.lastIndex(of: "=") else { return false }
        let lowercased = text.lowercased()
        return text.unicodeScalars[..<last].contains(where: "?;&".unicodeScalars.contains)
            || secretWords.contains { lowercased.contains($0) }
    }

    /// The text up to its first option, login or escape. Those are legal in a chroot, but there they are
    /// more likely to be part of a URL.
    static func hidingOptions(in text: String) -> String {
        let scalars = text.unicodeScalars
        guard let start = scalars.firstIndex(where: "?=%:".unicodeScalars.contains) else {
            return text
        }
        return String(scalars[...start]) + mask
    }
}
