/// A password or key. Interpolation, `dump` and loggers show a placeholder.
package struct Secret<Value: Hashable & Sendable>: Hashable, Sendable {
    /// The secret value. Only code that checks or uses the secret should read it.
    package let exposed: Value

    package init(_ value: Value) { exposed = value }
}

extension Secret: CustomStringConvertible, CustomReflectable {
    package var description: String { "(hidden)" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}
