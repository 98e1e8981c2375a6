import AviaryConfiguration
import AviaryCore
import Synchronization

extension Monitor {
    package func isAdministrator(_ caller: Caller) -> Bool {
        let privileges = reloadedSettings.withLock { $0.privileges }
        if privileges.includesAdministrator(caller.identities) { return true }
        return caller.honorsRootACL && privileges.administrators == nil
            && read { $0.isRootOwner(caller.identities) }
    }
}
