import ArgumentParser
import AviaryStorage
import AviaryText
import AviaryWire

/// The options that select a point in a backup's history.
struct RestorePoint: ParsableArguments {
    @Option(help: ArgumentHelp("The last transaction to restore.", valueName: "zxid"))
    var toZxid: IDArgument?

    @Option(
        help: ArgumentHelp(
            "Restore the state at this time, \(TimeArgument.help).", valueName: "time"))
    var toTime: TimeArgument?

    @Option(
        help: ArgumentHelp("The source's dataLogDir, if it has one.", valueName: "directory"),
        completion: .directory)
    var logDir: String?

    func validate() throws {
        if toZxid != nil && toTime != nil {
            throw ValidationError("Only one of --to-zxid and --to-time.")
        }
    }

    var target: Restoration.Target {
        toZxid.map { .zxid($0.zxid) } ?? toTime.map { .time($0.milliseconds) } ?? .end
    }

    /// Says on standard error how an ambiguous zxid or time was read.
    func mentionAmbiguities() {
        toZxid?.mentionRadix("--to-zxid")
        toTime?.mentionZone("--to-time")
    }
}
