import AviaryWire
import Zab

/// Keeps the values of passwords and similar settings out of logs, messages and web pages.
package enum SecretSetting {
    package static let placeholder = "(hidden)"
    private static let hostKeys = [
        "admin.serverAddress", "clientPortAddress", "metricsProvider.httpHost",
        "secureClientPortAddress",
    ]

    /// Whether a key holds a secret. Only the name is examined, so that unknown and miscapitalized
    /// keys are covered too.
    package static func matches(_ key: some StringProtocol) -> Bool {
        let key = key.lowercased()
        if key.hasSuffix("passwordpath") || key.hasPrefix("connection_throttle") { return false }
        if SessionSecretKeys.names.contains(where: { key.hasSuffix($0.lowercased()) }) {
            return false
        }
        // A tenant's or a grant's identity may be a password hash, and an ACL may hide its path.
        if key.contains("tenant.") || key.contains("feed."),
            key.hasSuffix(".identity") || key.hasSuffix(".path")
        {
            return true
        }
        if key.hasSuffix("administrators") || key.hasSuffix("blockedidentities") { return true }
        return ["password", "passwd", "secret", "superdigest", "token", "digest:"].contains {
            key.contains($0)
        }
    }

    static func redacted(_ value: String, of key: String) -> String {
        let isSecret = matches(key) || isInvalidAddress(value, of: key)
        return isSecret && !value.isEmpty ? placeholder : value
    }

    /// Whether the key takes an address, and the value isn't one. It may then have a password, as
    /// the addresses of other systems do.
    static func isInvalidAddress(_ value: String, of key: String) -> Bool {
        if key.hasPrefix("server.") {
            return (try? MemberLine.member(ServerID(1), value, allowsSeveral: true)) == nil
        }
        return hostKeys.contains(key) && !HostText.isBareHost(value.withoutBrackets)
    }
}

extension PropertiesText.Entry {
    var withoutSecret: Self {
        Self(key: key, value: SecretSetting.redacted(value, of: key), line: line, source: source)
    }

    /// `key=value` for a message.
    var redacted: String { "\(key)=\(SecretSetting.redacted(value, of: key))" }
}
