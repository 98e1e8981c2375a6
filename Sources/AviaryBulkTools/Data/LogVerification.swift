import AviaryCommandLine
import AviaryStorage
import AviaryText
import AviaryWire

/// Verifies transaction logs, and prints the findings.
struct LogVerification {
    let output: Output
    let isJSON: Bool

    /// - Parameter names: the files to check; nil means all logs.
    /// - Returns: the number of findings.
    func run(_ files: borrowing ServerFiles, names: [String]?) throws(StorageError) -> Int {
        var findings = 0
        var transactions = 0
        var logs = 0
        let directory = files.directory
        try LogCheck.checkLogs(in: files, names: names) { check in
            findings += check.findings.count
            transactions += check.count
            logs += 1
            if isJSON {
                output.json(json(of: check, directory))
            } else {
                print(check, directory)
            }
        }
        if !isJSON {
            let summary = [
                Words.count(logs, "log"), Words.count(transactions, "transaction"),
                findings == 0 ? "no damage" : Words.count(findings, "finding"),
            ].joined(separator: ", ")
            output.line(findings == 0 ? output.good(summary) : output.bad(summary))
        }
        return findings
    }

    private func print(_ check: LogCheck, _ directory: String) {
        var words = [output.bold("\(directory)/\(check.file)")]
        words.append(Words.count(check.count, "transaction"))
        if let first = check.first, let last = check.last {
            words.append("\(first.zxid) to \(last.zxid)")
            words.append(
                "\(Timestamp(milliseconds: first.time).text) to "
                    + "\(Timestamp(milliseconds: last.time).text)")
        }
        words.append(check.findings.isEmpty ? output.good("whole") : output.bad("not whole"))
        output.line(words.joined(separator: "  "))
        for finding in check.findings {
            output.line(
                "  " + output.bad(finding.kind.rawValue)
                    + " at \(finding.offset): \(finding.message)")
            output.line("    \(finding.consequence)")
        }
    }

    private func json(of check: LogCheck, _ directory: String) -> JSONObject {
        let findings: [JSONObject] = check.findings.map {
            [
                "kind": $0.kind.rawValue, "offset": $0.offset, "message": $0.message,
                "consequence": $0.consequence,
            ]
        }
        let fields: JSONObject = [
            "directory": directory, "file": check.file, "size": check.size,
            "contentEnd": check.contentEnd, "transactions": check.count, "findings": findings,
        ]
        guard let first = check.first, let last = check.last else { return fields }
        return fields.adding([
            "firstZxid": "\(first.zxid)", "firstTime": Timestamp(milliseconds: first.time).text,
            "lastZxid": "\(last.zxid)", "lastTime": Timestamp(milliseconds: last.time).text,
        ])
    }
}
