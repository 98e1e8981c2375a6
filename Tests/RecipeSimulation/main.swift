import AviaryRecipes
import Glibc

let usage = """
    usage: RecipeSimulation [RECIPE | SCENARIO | --scenarios | --pacing] [--seed NUMBER]
                            [--count NUMBER] [--mistake MISTAKE] [--trace]
    Runs recipes in a world where a seed decides everything: all of them, or one.
      recipes:   \(Recipe.all.map(\.name).joined(separator: ", "))
      scenarios: \(Recipe.scenarios.map(\.name).joined(separator: ", "))
      pacing:    \(PacingTable.scenarios.map(\.name).joined(separator: ", "))
      mistakes:  \(InjectedBug.allCases.map(\.rawValue).joined(separator: ", "))
    Exit status: 0 nothing was violated; 1 something was; 2 wrong use.

    """

// Sets and dictionaries have an order of their own in each process, unless this is set when it starts.
if getenv("SWIFT_DETERMINISTIC_HASHING") == nil {
    setenv("SWIFT_DETERMINISTIC_HASHING", "1", 1)
    execv("/proc/self/exe", CommandLine.unsafeArgv)
    fatalError("this program cannot start itself again")
}

func leave(_ text: String) -> Never {
    write(STDERR_FILENO, text, text.utf8.count)
    exit(2)
}

var recipes = Recipe.all
var first: UInt64 = 1
var count: UInt64 = 1
var bug: InjectedBug?
var isTraced = false
var words = CommandLine.arguments.dropFirst()
while let word = words.popFirst() {
    switch word {
    case "--scenarios": recipes = Recipe.scenarios
    case "--pacing": recipes = PacingTable.scenarios
    case "--trace": isTraced = true
    case "--seed", "--count":
        guard let number = words.popFirst().flatMap(UInt64.init) else { leave(usage) }
        if word == "--seed" { first = number } else { count = number }
    case "--mistake":
        bug = words.popFirst().flatMap(InjectedBug.init)
        if bug == nil { leave(usage) }
    default:
        recipes = (Recipe.all + Recipe.scenarios + PacingTable.scenarios).filter { $0.name == word }
        if recipes.isEmpty { leave(usage) }
    }
}

var hasFailed = false
for recipe in recipes {
    var trace: UInt64 = 0
    var simulated: Int64 = 0
    var seeds: UInt64 = 0
    var counts: [String: Int] = [:]
    for seed in first..<first + count {
        let trial = Trial(recipe, seed: seed, bug: bug, isTraced: isTraced)
        trial.run()
        seeds += 1
        simulated += trial.world.timeline.now
        counts.merge(trial.counts) { $0 + $1 }
        trace = trace &* 31 &+ trial.world.trace
        if let violation = trial.violation {
            hasFailed = true
            print("\(recipe.name), seed \(seed): \(violation)")
            break
        }
    }
    let happened = counts.sorted { $0.key < $1.key }.map { "\($0.value) \($0.key), " }.joined()
    print(
        "\(recipe.name): \(seeds) seeds, \(simulated / 1_000_000) simulated seconds, \(happened)trace "
            + String(trace, radix: 16))
    fflush(nil)
}
exit(hasFailed ? 1 : 0)
