import AviaryText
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

    /// Reads `after`, which is a cursor alone, or one that `record` has bound to a path.
    package func cursor() throws(FeedError) -> FeedCursor? {
        guard let after else { return nil }
        guard let cursor = Self.cursor(in: after) else {
            throw FeedError(
                .malformed,
                "the cursor is malformed; pass the field cursor of an earlier line unchanged, or none"
            )
        }

        // The reader of another path has never seen this path's nodes, and would not get them now.
        guard !after.contains("@") || after == record(cursor) else {
            throw FeedError(
                .malformed,
                "the cursor was saved for another path than \(Path(path ?? "/").shown); "
                    + "keep one cursor file for each path")
        }
        return cursor
    }

    /// The cursor in a `record` of any path; nil if it is malformed.
    package static func cursor(in record: String) -> FeedCursor? {
        FeedCursor(record.prefix { $0 != "@" })
    }

    /// The cursor with this query's path, for a cursor file. The path is in hexadecimal, so that
    /// the file's text can be pasted into a URL.
    package func record(_ cursor: FeedCursor) -> String {
        "\(cursor)@\(Hexadecimal.encode((path ?? "/").utf8))"
    }
}
