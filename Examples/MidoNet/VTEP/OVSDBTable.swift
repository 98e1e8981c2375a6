/// A table as `vtep-ctl --format=json list` prints it.
struct OVSDBTable: Decodable {
    /// The value of a column (RFC 7047, section 5.1). Numbers and UUIDs become text.
    struct Cell: Decodable {
        /// A set's members, or the only value.
        private(set) var values: [String] = []
        private(set) var map: [String: String] = [:]

        /// Empty if the column has no value.
        var text: String { values.first ?? "" }

        init() {}

        init(from decoder: any Decoder) throws {
            guard var tagged = try? decoder.unkeyedContainer() else {
                values = [try (try? String(from: decoder)) ?? String(Int(from: decoder))]
                return
            }
            switch try tagged.decode(String.self) {
            case "set": values = try tagged.decode([Cell].self).map(\.text)
            case "map":
                for pair in try tagged.decode([[Cell]].self) where pair.count == 2 {
                    map[pair[0].text] = pair[1].text
                }
            default: values = [try tagged.decode(String.self)]
            }
        }
    }

    struct Row {
        fileprivate let cells: [String: Cell]

        var uuid: String { self["_uuid"].text }

        subscript(column: String) -> Cell { cells[column] ?? Cell() }
    }

    private let headings: [String]
    private let data: [[Cell]]

    var rows: [Row] {
        data.map { Row(cells: Dictionary(zip(headings, $0)) { first, _ in first }) }
    }
}
