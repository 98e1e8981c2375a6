/// Something that recovery found or did.
package struct StartupNote: Sendable {
    package let text: String
    package let needsAction: Bool
}

extension [StartupNote] {
    /// Adds a note that the operator must act on. It needs a row in docs/operate.md.
    package mutating func warning(_ text: String) {
        append(StartupNote(text: text, needsAction: true))
    }

    package mutating func notice(_ text: String) {
        append(StartupNote(text: text, needsAction: false))
    }
}
