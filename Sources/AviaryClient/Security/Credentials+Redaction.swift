import AviaryDigests
import AviaryWire

// Printing, logging or dumping a configuration must not show its passwords.

extension AuthCredential: CustomReflectable {
    public var customMirror: Mirror {
        Mirror(
            self, children: ["scheme": scheme, "credential": Secret(credential)],
            displayStyle: .struct)
    }
}

extension SASLCredential: CustomReflectable {
    public var customMirror: Mirror {
        Mirror(self, children: ["user": user, "password": Secret(password)], displayStyle: .struct)
    }
}

extension SessionCredentials: CustomReflectable {
    public var customMirror: Mirror {
        Mirror(self, children: ["id": id, "password": Secret(password)], displayStyle: .struct)
    }
}
