import AviaryCore
import AviaryWire
import Logging

extension Logger {
    /// - Parameter requiredSchemes: the logins that sessions need, to which a grant is an exception.
    func log(_ settings: LiveSettings, isNodeNew: Bool, requiredSchemes: [ByteString]) {
        if isNodeNew {
            notice("applied the ensemble's settings", metadata: ["zxid": "\(settings.zxid)"])
        }
        for reason in settings.skipped {
            warning("skipped a line of the settings", metadata: ["reason": "\(reason)"])
        }

        for grant in settings.privileges.grants
        where !requiredSchemes.isEmpty && grant.identity.isAuthenticated
            && !requiredSchemes.contains(grant.identity.scheme)
        {
            notice(
                "a grant opens the feed without the login that sessions need",
                metadata: ["identity": "\(grant.identity.redactedText)", "path": "\(grant.path)"])
        }
    }
}
