import Glibc

package enum Glob {
    /// In the default locale, `?` would match one byte instead of one character.
    private nonisolated(unsafe) static let locale = unsafe newlocale(1 << LC_CTYPE, "C.UTF-8", nil)

    /// Whether a name matches a shell pattern with `*`, `?` and `[…]`. A backslash is no escape.
    package static func matches(_ name: String, pattern: String) -> Bool {
        let previous = unsafe uselocale(locale)
        defer { unsafe uselocale(previous) }
        return unsafe fnmatch(pattern, name, FNM_NOESCAPE) == 0
    }
}
