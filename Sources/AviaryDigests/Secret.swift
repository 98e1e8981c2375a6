/// A password or key. Interpolation, `dump` and loggers show a placeholder.
package struct Secret<Value: Hashable & Sendable>: Hashable, Sendable {
    /// Only for the code that checks or uses it.
    package let exposed: Value

    package init(_ value: Value) { exposed = value }
}

extension Secret: CustomStringConvertible, CustomReflectable {
    package var description: String { "(hidden)" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}
