import AviaryConfiguration
import AviaryCore
import AviaryWire
import NIOCore
import Zab

/// Answers `diag` and a four letter word after it, as in `diagmntr`, so that `aviary doctor` can
/// examine a server that has no whitelist.
///
/// Only clients on the server's machine are answered, and only with what the admin port shows them
/// by default. Any `4lw.commands.whitelist` turns this off.
enum LocalDiagnosis {
    static let prefix = "diag"
    /// None of these shows a path that an ACL hides, or changes anything.
    private static let words = FourLetterWordWhitelist.words([
        "mntr", "conf", "cons", "dirs", "hash",
    ])

    static func answer(
        to word: String, on channel: any Channel, _ connection: ConnectionID?, _ monitor: Monitor
    ) -> ByteBuffer {
        let isAllowed = monitor.settings.fourLetterWords == .unset && isLocal(channel)
        let answer = FourLetterWords(whitelist: isAllowed ? words : .unset, monitor)
            .answer(to: word, mask: nil, port: channel.localAddress?.port ?? 0, connection)
        return ByteBuffer(string: answer ?? "")
    }

    private static func isLocal(_ channel: any Channel) -> Bool {
        let remote = "\(RemoteAddress(channel.remoteAddress).host)"
        return HostText.isLoopback(canonical: HostText.canonical(remote))
    }
}
