import AviaryConfiguration
import AviaryCore
import AviaryWire
import NIOCore
import Zab

/// Answers `diag` followed by a four letter word, as in `diagmntr`, so that `aviary doctor` can
/// examine a server that has no whitelist.
///
/// Only local clients are answered, and only with information that the admin port shows them by
/// default. Setting `4lw.commands.whitelist` disables `diag`.
enum LocalDiagnosis {
    static let prefix = "diag"
    /// None of these words changes any state or reveals a path that an ACL hides.
    private static let whitelist = FourLetterWordWhitelist.words([
        "mntr", "conf", "cons", "dirs", "hash",
    ])

    /// The handler for the word after `diag` on this connection.
    static func words(for channel: any Channel, _ usual: FourLetterWords) -> FourLetterWords {
        usual.with(whitelist: isAllowed(on: channel, usual.monitor) ? whitelist : .unset)
    }

    static func isAllowed(on channel: any Channel, _ monitor: Monitor) -> Bool {
        monitor.settings.fourLetterWords == .unset && isLocal(channel)
    }

    private static func isLocal(_ channel: any Channel) -> Bool {
        let remote = "\(RemoteAddress(channel.remoteAddress).host)"
        return HostText.isLoopback(canonical: HostText.canonical(remote))
    }
}
