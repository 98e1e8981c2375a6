import ArgumentParser

struct DatapathOptions: ParsableArguments, Sendable {
    private static let mtus = 576...65000

    @Flag(
        help: "Carry the real packets of TAP devices, instead of simulating machines. Needs root.")
    var tap = false

    @Option(help: "The machines' MTU: at least 100 bytes below that between the hosts.")
    var mtu = Agent.Settings().mtu

    @Option(
        help: ArgumentHelp(
            "A shell command that containers may run; can be repeated.", valueName: "name=command"))
    var containerCommand: [String] = []

    func validate() throws {
        guard Self.mtus.contains(mtu) else {
            throw ValidationError("--mtu must be in \(Self.mtus)")
        }
        if try !commands().isEmpty, !tap {
            throw ValidationError("--container-command needs --tap")
        }
    }

    func commands() throws -> [String: String] {
        var commands: [String: String] = [:]
        for text in containerCommand {
            guard let match = text.wholeMatch(of: /(?s)([A-Za-z0-9._-]+)=(.+)/),
                commands.updateValue(String(match.2), forKey: String(match.1)) == nil
            else {
                throw ValidationError(
                    "--container-command takes NAME=COMMAND, and each name only once")
            }
        }
        return commands
    }
}
