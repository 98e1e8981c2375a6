/// A table whose columns are sized to their contents.
package struct TextTable {
    package enum Side { case left, right }

    private let sides: [Side]
    private var rows: [[String]]

    package init(_ columns: [(String, Side)]) {
        sides = columns.map(\.1)
        rows = [columns.map(\.0)]
    }

    package mutating func add(_ row: [String]) { rows.append(row) }

    /// - Parameter emphasize: styles the header row.
    package func lines(emphasize: (String) -> String) -> [String] {
        let widths = sides.indices.map { column in
            rows.map { DisplayWidth.of($0[column]) }.max() ?? 0
        }
        return rows.enumerated().map { index, row in
            let cells = row.indices.map { column in
                let gap = row[column].padding(to: widths[column])
                let cell = sides[column] == .left ? row[column] + gap : gap + row[column]
                return index == 0 ? emphasize(cell) : cell
            }
            let line = cells.joined(separator: "  ")
            return index == 0
                ? line : String(line.dropLast(line.reversed().prefix { $0 == " " }.count))
        }
    }
}
