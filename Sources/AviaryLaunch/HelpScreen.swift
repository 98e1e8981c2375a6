import ArgumentParser
import AviarySystem

/// ArgumentParser's help, except that example commands stay on one line, so they can be pasted.
enum HelpScreen<Root: ParsableCommand> {
    private static var unlimitedColumns: Int { 100_000 }
    /// Examples are indented by this much, and their explanations by more.
    private static var exampleIndentation: Int { 2 }

    /// The help that `error` asks for; nil if it is not a request for help.
    static func text(for error: any Error) -> String? {
        guard Root.exitCode(for: error) == .success else { return nil }
        let unwrapped = lines(for: error, columns: unlimitedColumns)
        guard unwrapped.first?.hasPrefix("OVERVIEW:") == true else { return nil }
        let columns = Environment["COLUMNS"].flatMap { Int($0) } ?? Terminal().columns
        let isOverview = { (line: Substring) in !line.hasPrefix("USAGE:") }
        let overview = unwrapped.prefix(while: isOverview).flatMap { wrap($0, to: columns) }
        let rest = lines(for: error, columns: nil).drop(while: isOverview).map { String($0) }
        return (overview + rest).joined(separator: "\n")
    }

    private static func lines(for error: any Error, columns: Int?) -> [Substring] {
        Root.fullMessage(for: error, columns: columns)
            .split(separator: "\n", omittingEmptySubsequences: false)
    }

    /// Wraps prose at spaces, and keeps its indentation.
    private static func wrap(_ line: Substring, to columns: Int) -> [String] {
        let indentation = String(line.prefix { $0 == " " })
        let words: [Substring] = line.split(separator: " ")
        if indentation.count == exampleIndentation, words.contains("aviary") {
            return [String(line)]
        }
        let width = max(columns, indentation.count + 1) - indentation.count
        var rest = line.dropFirst(indentation.count)
        var lines: [String] = []
        while rest.count > width,
            let space = rest.prefix(width).lastIndex(of: " ") ?? rest.firstIndex(of: " ")
        {
            lines.append(indentation + rest[..<space])
            rest = rest[space...].dropFirst()
        }
        lines.append(indentation + rest)
        return lines
    }
}
