import AviaryWire

/// A reader's request, as the arguments of the word `feed`.
package struct FeedQuery: Codable, Sendable {
    /// The subtree; nil means `/`.
    package var path: String?
    /// The cursor; nil to begin with the tree.
    package var after: String?
    /// Asks for `FeedStream.Format.backup`.
    package var backup: Bool?

    package init(path: String? = nil, after: String? = nil, backup: Bool? = nil) {
        self.path = path
        self.after = after
        self.backup = backup
    }

    package func format() throws(FeedError) -> FeedStream.Format {
        let top = Path(path ?? "/")
        guard top.isValid else {
            throw FeedError(
                .malformed, "the path is invalid; write one such as /app, without a final slash")
        }
        return backup == true ? .backup : .changes(top)
    }

    package func cursor() throws(FeedError) -> FeedCursor? {
        guard let after else { return nil }
        guard let cursor = FeedCursor(after) else {
            throw FeedError(
                .malformed,
                "the cursor is malformed; pass the field cursor of an earlier line unchanged, or none"
            )
        }
        return cursor
    }
}
