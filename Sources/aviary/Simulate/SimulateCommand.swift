import ArgumentParser
import AviaryCommandLine
import AviaryServer
import AviarySimulation
import AviarySystem

struct SimulateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulate",
        abstract: "Test a simulated ensemble under faults drawn from a seed.",
        discussion: """
            Runs the servers of an ensemble, clients, disks, links and clocks in one thread, \
            without real time, files or sockets. The servers are the real ones, and exchange real \
            bytes. Everything else follows from the seed: their number, all settings, every delay, \
            and every fault, such as crashes with half-written files, failing disks, broken links, \
            drifting clocks and paused processes. Then the faults end, and the ensemble \
            must serve again.

            After each step it checks that committed transactions stay committed, on a majority of \
            disks and in the same order everywhere (the invariants of ZooKeeper's Zab.tla, by \
            their names), and that clients get what ZooKeeper promises: order, writes applied \
            once, watch events before the value that they announce, and ephemeral nodes for as \
            long as their session.

            The same seed gives the same run, to the last byte. After a violation, run its seed \
            alone with --trace, and read backwards from the end.

            With --search, faults do not fall at random times, but on the steps of the protocol: \
            at a message or a disk operation, the simulator may hold that event back, break a link, \
            split the network, crash a member, change the members, hand over or empty a disk. It \
            chains such faults closely, in short runs of small ensembles. After several seeds it \
            prints how often each fault met each stage of a member, and the pairs that it never \
            reached; Tests/simulation.md explains them.

            With --json it prints one object: seeds, seconds, violations (seed, invariant, detail, \
            timeMicroseconds, lastEvents), with --search also coverage (fault, stage, count) and \
            unreached (fault, stage), and these counts: \
            \(SimulationStatistics.Count.allCases.map(\.name).joined(separator: ", ")).

            With --sabotage a server makes a mistake on purpose, which must be found:
            \(Sabotage.allCases.map { "  \($0.rawValue): \($0.explanation)" }.joined(separator: "\n"))

            Examples:
              aviary simulate --seed 7
                  One run: its settings and its result.
              aviary simulate --seed 7 --trace
                  The same run, with every event.
              aviary simulate --until 10m
                  One seed after the other, up to the first violation or for ten minutes.
              aviary simulate --search --seed 5000000 --until 10m
                  The same, with faults that are aimed at the protocol's steps.
              aviary simulate --seed 1000 --count 500 --keep-going --json
                  500 seeds, whatever they find.
              aviary simulate --count 1000 --sabotage keeps-snapshots
                  How many seeds it takes to find that mistake.

            Exit status: 0 no violation; 1 a violation; 2 wrong usage.
            """)

    @Option(help: ArgumentHelp("The first seed.", valueName: "number"))
    var seed: UInt64 = 1

    @Option(help: ArgumentHelp("The number of seeds to run.", valueName: "number"))
    var count: UInt64?

    @Option(
        help: ArgumentHelp(
            "Start no further seed after this time: 30s, 10m or 2h.", valueName: "time"))
    var until: TimeSpanArgument?

    @Flag(help: "Aim the faults at the steps of the protocol.")
    var search = false

    @Flag(help: "Print every event, with its time in milliseconds.")
    var trace = false

    @Flag(help: "Continue with the next seed after a violation.")
    var keepGoing = false

    @Option(
        help: ArgumentHelp("Make this mistake on purpose.", valueName: "mistake"))
    var sabotage: Sabotage?

    @Option(
        help: ArgumentHelp(
            "Take settings and faults from this file; see Tests/simulation.md.", valueName: "file")
    )
    var scenario: String?

    @Flag(help: "Print one JSON object.")
    var json = false

    func validate() throws {
        if let count, count == 0 { throw ValidationError("--count is at least 1.") }
        if trace && json { throw ValidationError("--trace cannot be combined with --json.") }
        if search && scenario != nil {
            throw ValidationError("--search cannot be combined with --scenario.")
        }
    }

    func run() throws {
        let output = Output()
        let parsedScenario = try scenario.map(read)
        TrapNotice.install()
        var runs = SimulationRuns(isSingle: isSingle, isSearch: search)
        var next = seed
        repeat {
            runSeed(next, parsedScenario, &runs, output)
            next &+= 1
        } while (runs.failures.isEmpty || keepGoing) && goesOn(runs)
        runs.progress.finish()
        if json {
            output.json(runs.json)
        } else {
            runs.summarize(output)
        }
        try output.finish()
        if !runs.failures.isEmpty { throw ToolExit.found }
    }

    private func read(_ file: String) throws -> Scenario {
        let text: String
        do throws(TextFileError) {
            text = try readTextFile(file)
        } catch {
            throw ValidationError("\(file) \(error.reason).")
        }
        do throws(Scenario.ParseError) {
            return try Scenario(text)
        } catch {
            throw ValidationError("\(file), line \(error.line): \(error.message).")
        }
    }

    private var isSingle: Bool { count == nil && until == nil || count == 1 }

    private func goesOn(_ runs: SimulationRuns) -> Bool {
        if isSingle || runs.count >= count ?? .max { return false }
        return until.map { runs.elapsed < $0.duration } ?? true
    }

    private func runSeed(
        _ seed: UInt64, _ scenario: Scenario?, _ runs: inout SimulationRuns, _ output: Output
    ) {
        TrapNotice.set("aviary: a precondition failed; run again with --trace: seed \(seed)")
        let sink: ((String) -> Void)? = trace ? { writeToStandardOutput($0 + "\n") } : nil
        let simulator = Simulator(
            seed: seed, scenario: scenario, searches: search, sabotage: sabotage, sink: sink)
        if isSingle && !json {
            describe(simulator, output)
            output.flush()
        }
        let outcome = simulator.run()
        runs.add(outcome)
        guard outcome.violation != nil else { return }
        // Reruns the seed with a journal, to show the events before the violation.
        let again = Simulator(
            seed: seed, scenario: scenario, searches: search, sabotage: sabotage,
            journalLines: Self.linesShown)
        let traced = again.run()
        runs.failed(traced)
        if json { return }
        runs.progress.finish()
        if !isSingle { describe(simulator, output) }
        report(traced, output)
        output.flush()
    }

    private static let linesShown = 40

    private func describe(_ simulator: Simulator, _ output: Output) {
        output.line(output.bold("seed \(simulator.seed)"))
        let fields = simulator.knobs.fields.map { "\($0.name) \($0.value)" }
        for start in stride(from: 0, to: fields.count, by: 4) {
            let row = fields[start..<min(start + 4, fields.count)]
            output.line("  " + row.joined(separator: ", "))
        }
    }

    private func report(_ outcome: SimulationOutcome, _ output: Output) {
        guard let violation = outcome.violation else { return }
        if !trace {
            output.line("the last events, in simulated milliseconds:")
            for line in outcome.lastEvents { output.line("  " + line) }
        }
        output.line(
            output.bad("violated: \(violation.invariant.rawValue)")
                + " with seed \(outcome.seed) after \(violation.time / 1000) ms")
        output.line("  \(violation.detail)")
        let sabotageOption = sabotage.map { " --sabotage \($0.rawValue)" } ?? ""
        let faults = search ? " --search" : scenario.map { " --scenario \($0)" } ?? ""
        output.line(
            "  again: aviary simulate --seed \(outcome.seed)\(faults)\(sabotageOption) --trace")
    }
}

extension Sabotage: ExpressibleByArgument {}

/// A duration such as `30s`, `10m` or `2h`.
struct TimeSpanArgument: ExpressibleByArgument {
    let duration: Duration

    init?(argument: String) {
        let units: [Character: Int64] = ["s": 1, "m": 60, "h": 3600]
        guard let last = argument.last, let unit = units[last],
            let number = Int64(argument.dropLast()), number > 0, number < 1_000_000
        else { return nil }
        duration = .seconds(number * unit)
    }
}
