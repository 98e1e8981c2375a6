import AviaryCommandLine
import AviarySimulation
import AviaryText
import Zab

extension SearchCoverage {
    /// Prints a table of the counts, and then the pairs that are missing from it.
    func summarize(_ output: Output) {
        output.line("faults, by the stage of the member that they met:")
        var table = TextTable([("stage", .left)] + SearchFault.allCases.map { ("\($0)", .right) })
        for stage in MemberStage.allCases {
            table.add(["\(stage)"] + SearchFault.allCases.map { "\(self[$0, stage])" })
        }
        for line in table.lines(emphasize: output.bold) { output.line("  " + line) }

        if unreached.isEmpty { return output.line("each fault has met each stage") }
        output.line("never reached:")
        for fault in SearchFault.allCases {
            let stages = unreached.filter { $0.fault == fault }.map { "\($0.stage)" }
            if !stages.isEmpty { output.line("  \(fault): \(stages.joined(separator: ", "))") }
        }
    }

    func describe(in json: inout JSONObject) {
        json["coverage"] = SearchFault.allCases.flatMap { fault in
            MemberStage.allCases.map { stage -> JSONObject in
                ["fault": "\(fault)", "stage": "\(stage)", "count": self[fault, stage]]
            }
        }
        json["unreached"] = unreached.map { pair -> JSONObject in
            ["fault": "\(pair.fault)", "stage": "\(pair.stage)"]
        }
    }
}
