/// Finds the word that a user probably meant.
package enum Spelling {
    /// The candidate with the fewest edits, if the edit distance is small enough to be a typo. Case
    /// is ignored.
    package static func closest(to word: String, in candidates: [String]) -> String? {
        let typed = Array(word.lowercased())
        let limit = typed.count < 6 ? 1 : 2
        return candidates.filter { abs($0.count - typed.count) <= limit }
            .map { (word: $0, edits: editDistance(typed, Array($0.lowercased()))) }
            .filter { $0.edits <= limit }.min { $0.edits < $1.edits }?.word
    }

    /// Counts insertions, deletions, substitutions, and transpositions of neighbours.
    private static func editDistance(_ left: [Character], _ right: [Character]) -> Int {
        var rows = [Array(0...right.count)]
        for (i, letter) in left.enumerated() {
            var row = [i + 1]
            for (j, other) in right.enumerated() {
                var edits = min(row[j], rows[i][j + 1]) + 1
                edits = min(edits, rows[i][j] + (letter == other ? 0 : 1))
                if i > 0, j > 0, letter == right[j - 1], other == left[i - 1] {
                    edits = min(edits, rows[i - 1][j - 1] + 1)
                }
                row.append(edits)
            }
            rows.append(row)
        }
        return rows[left.count][right.count]
    }
}
