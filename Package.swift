// swift-tools-version: 6.2
import PackageDescription

/// Set by Scripts/sanitize: `address` or `thread`.
let sanitizer = Context.environment["AVIARY_SANITIZER"]

/// AVIARY_STRICT is set by .ci/run. A newer compiler or dependency may add a warning, which must not break a user's build.
let warnings: [SwiftSetting] =
    Context.environment["AVIARY_STRICT"] == nil ? [] : [.treatAllWarnings(as: .error)]

let strict: [SwiftSetting] =
    [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("InternalImportsByDefault"),
        .enableUpcomingFeature("MemberImportVisibility"),
        .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
        .enableUpcomingFeature("InferIsolatedConformances"),
        .enableUpcomingFeature("ImmutableWeakCaptures"),
        .enableExperimentalFeature("Lifetimes"),
        .strictMemorySafety(),
    ] + warnings

/// For the targets on the path of every request, and the simulator. Their state is in values, whose exclusive access the compiler checks,
/// so the only checks at run time would be those in NIO's inlined buffer code.
let hot: [SwiftSetting] =
    sanitizer != nil
    ? strict
    : strict + [.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))]

/// Swift inlines no `package` function across modules by default.
let inlined: [SwiftSetting] =
    hot + [
        .unsafeFlags(
            ["-enable-cmo-everything"], .when(platforms: [.linux], configuration: .release))
    ]

/// For tests, which may use the library's experiments as freely but need no import discipline.
let relaxed: [SwiftSetting] =
    [
        .enableUpcomingFeature("ExistentialAny"),
        .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
        .enableExperimentalFeature("Lifetimes"),
    ] + warnings

/// For code that handles neither requests nor bulk data: it compiles in a quarter of the time. Without the
/// second flag, the module would be parsed twice.
let unoptimized: [SwiftSetting] = [
    .unsafeFlags(["-Onone", "-no-emit-module-separately-wmo"], .when(configuration: .release))
]

/// For code off the server's request path whose speed this leaves within 5%: it compiles a little faster.
let compact: [SwiftSetting] = [.unsafeFlags(["-Osize"], .when(configuration: .release))]

/// Unit tests see the target's internals. On the command line, the flag would apply to every dependency as
/// well. This way one build serves the release and its tests.
let testable: [SwiftSetting] = [.unsafeFlags(["-enable-testing"])]

/// Line tables for the expansions of `#expect`, and LLVM's check of its own input, take a tenth of the time to
/// compile a test. A failed expectation reports its line anyway, and a debug build has both.
let withoutLineTables: [SwiftSetting] = [
    .unsafeFlags(
        ["-Xfrontend", "-gnone", "-Xfrontend", "-disable-llvm-verify"],
        .when(configuration: .release))
]

/// Optimizing a test takes longer than running it.
func tests(_ name: String, of dependencies: [Target.Dependency], exclude: [String] = []) -> Target {
    .testTarget(
        name: name, dependencies: dependencies + ["TestSupport"], exclude: exclude,
        swiftSettings: relaxed + unoptimized + (sanitizer == nil ? withoutLineTables : []))
}

/// The release of `aviary` or `aviary-server` needs no Swift where it runs, and starts in half the time: the loader has
/// no libraries of Swift to find and to bind. Nobody loads what could look for its symbols, so that
/// the linker may leave out what is not used. The last two are what FoundationEssentials stands on;
/// lld, since gold warns of a function of FoundationEssentials that nothing here calls. The modules that
/// are not optimized link SwiftOnoneSupport, which defines some of the same specializations of
/// `Array` as AviaryWire.
let standsAlone: [LinkerSetting] = [
    .unsafeFlags(
        [
            "-static-stdlib", "-use-ld=lld", "-Xlinker", "--no-export-dynamic",
            "-Xlinker", "--allow-multiple-definition",
            "-l_FoundationCollections", "-l_FoundationCShims",
        ],
        .when(platforms: [.linux], configuration: .release))
]

let nioCore = Target.Dependency.product(name: "NIOCore", package: "swift-nio")
let nioEmbedded = Target.Dependency.product(name: "NIOEmbedded", package: "swift-nio")
let nioPosix = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let deque = Target.Dependency.product(name: "DequeModule", package: "swift-collections")
let heap = Target.Dependency.product(name: "HeapModule", package: "swift-collections")

/// What is needed, and fetched, only where the package's trait is on.
func optional(_ product: String, _ package: String, trait: String) -> Target.Dependency {
    .product(name: product, package: package, condition: .when(traits: [trait]))
}
let signals = optional("UnixSignals", "swift-service-lifecycle", trait: "CommandLine")
let arguments = optional("ArgumentParser", "swift-argument-parser", trait: "CommandLine")
let histogram = optional("Histogram", "hdrhistogram-swift", trait: "CommandLine")
let lifecycle = optional("ServiceLifecycle", "swift-service-lifecycle", trait: "ServiceLifecycle")
let metrics = optional("Metrics", "swift-metrics", trait: "Metrics")
let crypto = optional("Crypto", "swift-crypto", trait: "CommandLine")
let x509 = optional("X509", "swift-certificates", trait: "CommandLine")
let asn1 = Target.Dependency.product(name: "SwiftASN1", package: "swift-asn1")
let nioHTTP1 = Target.Dependency.product(name: "NIOHTTP1", package: "swift-nio")
let nioTLS = Target.Dependency.product(name: "NIOTLS", package: "swift-nio")
let nioSSL = Target.Dependency.product(name: "NIOSSL", package: "swift-nio-ssl")
let tracing = optional("Tracing", "swift-distributed-tracing", trait: "Tracing")

/// CCertificates includes private headers of swift-nio-ssl, which change even in patch releases. So these are the
/// versions that were tested; `Scripts/build --newest` tries later ones.
let nioSSLVersions: Range<Version> =
    "2.37.6"..<(Context.environment["AVIARY_NEWEST"] == nil ? "2.37.7" : "3.0.0")

let package = Package(
    name: "aviary",
    platforms: [.macOS(.v15), .iOS(.v18), .tvOS(.v18), .watchOS(.v11), .visionOS(.v2)],
    // Only what builds with every set of traits: after `swift run`, SwiftPM 6.3 also builds the programs that an application's
    // dependencies list here. In a clone, it makes a product of each executable target by itself.
    products: [
        .library(name: "AviaryClient", targets: ["AviaryClient"]),
        .library(name: "AviaryRecipes", targets: ["AviaryRecipes"]),
        .library(name: "AviaryTesting", targets: ["AviaryTesting"]),
    ],
    traits: [
        .default(enabledTraits: ["CommandLine", "TLS"]),
        .trait(
            name: "CommandLine",
            description: "What the command line needs. The libraries work without it."),
        .trait(
            name: "TLS",
            description: "AviaryClient can encrypt its connections. Takes minutes to build."),
        .trait(
            name: "ServiceLifecycle",
            description: "ZooKeeper and ZooKeeperService are Services of swift-service-lifecycle."),
        .trait(name: "Metrics", description: "AviaryClient measures with swift-metrics."),
        .trait(
            name: "Tracing",
            description: "AviaryClient's requests are spans of swift-distributed-tracing."),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-nio-ssl", nioSSLVersions),
        .package(url: "https://github.com/apple/swift-certificates", from: "1.21.1"),
        .package(url: "https://github.com/apple/swift-asn1", from: "1.7.4"),
        .package(url: "https://github.com/apple/swift-crypto", from: "4.5.2"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
    ],
    targets: [
        .target(name: "AviaryWire", dependencies: [nioCore], swiftSettings: inlined + testable),
        .target(
            name: "AviaryDigests", dependencies: ["AviaryWire", "CDigests"], swiftSettings: strict),
        .target(name: "AviarySockets", dependencies: [nioCore], swiftSettings: strict),
        // SASL GSSAPI on the system's Kerberos library, which it loads at run time.
        .target(name: "AviaryKerberos", dependencies: [nioPosix], swiftSettings: strict),
        // Certificates, key stores and encrypted connections: the only target that imports NIOSSL.
        .target(
            name: "AviaryTLS",
            dependencies: ["AviaryDigests", "CCertificates", nioCore, nioSSL, nioTLS, asn1],
            swiftSettings: strict + testable),
        // The certificate authority. Its packages bring a second BoringSSL, so only the tools import it.
        .target(
            name: "AviaryIssuing", dependencies: ["AviaryTLS", x509, asn1, crypto],
            swiftSettings: strict + unoptimized),
        .target(
            name: "Zab", dependencies: ["AviaryWire", nioCore, deque], exclude: ["protocol.md"],
            swiftSettings: hot + testable),
        .target(
            name: "AviaryCore",
            dependencies: ["Zab", "CChecksums", nioCore, deque, heap],
            swiftSettings: hot + testable),
        .target(
            name: "AviaryStorage",
            dependencies: ["AviaryCore", "AviaryText", "CZlib", deque, nioCore],
            swiftSettings: hot + testable),
        .target(name: "AviaryText", dependencies: ["AviaryWire"], swiftSettings: strict + testable),
        .target(
            name: "AviarySystem",
            dependencies: ["AviaryStorage", "CGlibc", "CJob", nioCore],
            swiftSettings: strict + testable),
        .target(
            name: "AviaryConfiguration",
            dependencies: ["AviarySystem", "AviaryTLS", nioCore, logging],
            swiftSettings: strict + unoptimized + testable),
        .target(
            name: "AviaryLoad", dependencies: ["AviaryCore"],
            swiftSettings: strict + unoptimized + testable),
        .target(
            name: "AviaryDoctor", dependencies: ["AviaryLoad", "AviaryText"],
            swiftSettings: strict + unoptimized + testable),
        .target(
            name: "AviaryServer",
            dependencies: [
                "AviaryConfiguration", "AviaryKerberos", "AviarySockets", "AviaryLoad", "CFairLock",
                nioCore, nioPosix, deque, heap, logging,
            ],
            swiftSettings: strict + testable),
        .target(
            name: "AviaryAdmin",
            dependencies: ["AviaryServer", "AviaryDoctor", "CConsole", nioHTTP1],
            swiftSettings: strict + compact + testable),
        .target(
            name: "AviarySimulation",
            dependencies: ["AviaryStorage", nioCore, deque], swiftSettings: hot + testable),
        .target(
            name: "AviaryClient",
            dependencies: [
                "AviaryWire", "AviaryDigests", "AviaryKerberos", "AviarySockets",
                .target(name: "AviaryTLS", condition: .when(traits: ["TLS"])), nioCore, nioPosix,
                deque, logging, lifecycle, metrics, tracing,
            ], swiftSettings: strict + testable),
        .target(
            name: "AviaryRecipes", dependencies: ["AviaryClient", deque, logging, lifecycle],
            swiftSettings: strict + testable),
        .target(
            name: "AviaryCommandLine",
            dependencies: ["AviaryClient", "AviaryConfiguration", "AviaryLoad", arguments],
            swiftSettings: strict + unoptimized + testable),
        .target(
            name: "AviaryShell", dependencies: ["AviaryBulkTools", signals],
            swiftSettings: strict + unoptimized + testable
        ),
        .target(
            name: "AviaryBulkTools", dependencies: ["AviaryCommandLine", histogram, signals],
            swiftSettings: strict + compact + testable),
        .target(
            name: "AviaryTools",
            dependencies: [
                "AviaryBulkTools", "AviaryRecipes", "AviaryDoctor", "AviaryIssuing", nioHTTP1,
                signals,
            ],
            swiftSettings: strict + unoptimized + testable),
        .target(
            name: "AviaryLaunch",
            dependencies: ["AviaryAdmin", "CCrashReport", arguments, signals],
            swiftSettings: strict + unoptimized),
        // The README's first build. Scripts/check keeps the client and the tools out of it.
        .executableTarget(
            name: "aviary-server", dependencies: ["AviaryLaunch", arguments],
            swiftSettings: strict + unoptimized, linkerSettings: standsAlone),
        .executableTarget(
            name: "aviary",
            dependencies: [
                "AviaryLaunch", "AviaryShell", "AviaryTools", "AviarySimulation", signals,
                // SwiftPM completes the module aliases of Tests/Traits only for a product's direct dependencies.
                "AviaryDigests",
            ],
            swiftSettings: strict + unoptimized, linkerSettings: standsAlone),
        .executableTarget(
            name: "Presence", dependencies: ["AviaryClient"], path: "Examples/Presence",
            swiftSettings: relaxed),
        // Takes part in recipes beside Curator and kazoo, for Tests/Live.
        .executableTarget(
            name: "RecipePeer", dependencies: ["AviaryRecipes"],
            path: "Tests/Programs/RecipePeer", swiftSettings: relaxed + unoptimized),
        // The manual's service, for Scripts/campaign service-faults.
        .executableTarget(
            name: "RecipeService", dependencies: ["AviaryRecipes"],
            path: "Tests/Programs/RecipeService", swiftSettings: relaxed + unoptimized),
        // Recipes in a simulated world. Linked with what stands in for clocks and threads, so it needs
        // a program of its own.
        .executableTarget(
            name: "RecipeSimulation",
            dependencies: [
                "AviaryRecipes", "AviarySimulation", "CSeededProcess", nioCore, nioEmbedded,
            ], path: "Tests/RecipeSimulation", swiftSettings: relaxed),
        // Linked with the counter of allocations, so it needs a program of its own.
        .executableTarget(
            name: "MicroBenchmarks",
            dependencies: ["AviaryStorage", "CAllocationCounter", arguments, nioCore],
            path: "Benchmarks/Micro", swiftSettings: relaxed),
        // Servers for the tests of those who use Aviary.
        .target(
            name: "AviaryTesting",
            dependencies: ["AviaryAdmin", logging],
            swiftSettings: strict),

        // gzip for snapshots; its header comes with what Swift itself needs on Linux.
        .systemLibrary(
            name: "CZlib", pkgConfig: "zlib", providers: [.apt(["zlib1g-dev"])]),
        // Instructions for checksums that Swift has no name for.
        .target(name: "CChecksums"),
        // MD5, SHA-1 and SHA-3, for the passwords of clients.
        .target(name: "CDigests"),
        // What NIOSSL does not expose of its BoringSSL.
        .target(name: "CCertificates", dependencies: [nioSSL]),

        // The files of the console, in the program.
        .target(name: "CConsole", exclude: ["files"]),
        // Functions of glibc that Swift does not see, and the date of the build.
        .target(name: "CGlibc"),
        // The mutex around a server's core.
        .target(name: "CFairLock"),
        // Signals, fork and exec for `aviary lock`.
        .target(name: "CJob"),
        // The handler of fatal signals, and a stack for it on every thread.
        .target(
            name: "CCrashReport",
            linkerSettings: [.unsafeFlags(["-Xlinker", "--wrap=pthread_create"])]),
        // What is fuzzed, linked into tests and the fuzzer only.
        .target(
            name: "AviaryFuzzing",
            dependencies: ["AviaryAdmin", "AviaryRecipes", nioCore, nioHTTP1, logging, x509],
            path: "Tests/Fuzzing/AviaryFuzzing", swiftSettings: relaxed),
        // Clocks, random numbers and threads that one seed decides; linked into RecipeSimulation only.
        .target(name: "CSeededProcess", path: "Tests/Support/CSeededProcess"),
        // Counts allocations; linked into tests only.
        .target(name: "CAllocationCounter", path: "Tests/Support/CAllocationCounter"),
        // What the tests of several targets share: fixtures, recordings, servers and proxies.
        .target(
            name: "TestSupport", dependencies: ["AviaryServer", "AviaryClient"],
            path: "Tests/Support/TestSupport", swiftSettings: relaxed),
        // The counts mean something only with optimization.
        .testTarget(
            name: "AllocationTests", dependencies: ["CAllocationCounter", "TestSupport", nioCore],
            swiftSettings: relaxed),
        tests("AviaryWireTests", of: ["AviaryWire", nioCore]),
        tests("AviaryRecipesTests", of: ["AviaryRecipes", "AviaryTesting", nioCore]),
        tests("AviaryDigestsTests", of: ["AviaryConfiguration"]),
        tests("AviaryTLSTests", of: ["AviaryIssuing", nioEmbedded]),
        tests("ZabTests", of: ["AviaryCore", nioCore]),
        tests("AviaryCoreTests", of: ["AviaryLoad", "CGlibc", nioCore]),
        tests("AviaryStorageTests", of: ["AviaryServer", "AviarySimulation", nioCore]),
        tests("AviaryServerTests", of: ["AviaryServer", nioCore, nioEmbedded, nioPosix, logging]),
        tests(
            "AviaryClientTests",
            of: ["AviaryClient", "AviaryServer", "AviarySimulation", nioCore, nioPosix, logging]),
        tests("AviaryConfigurationTests", of: ["AviaryConfiguration"]),
        tests("AviaryDoctorTests", of: ["AviaryDoctor"]),
        tests("AviaryAdminTests", of: ["AviaryAdmin", nioEmbedded]),
        tests("AviaryShellTests", of: ["AviaryShell"]),
        tests("AviaryToolsTests", of: ["AviaryTools"]),
        tests("AviaryTestingTests", of: ["AviaryTesting", "AviaryClient"]),
        tests("AviarySimulationTests", of: ["AviarySimulation"], exclude: ["Scenarios"]),
        tests("AviaryFuzzingTests", of: ["AviaryFuzzing"]),
    ]
)

// SwiftPM 6.3 recompiles a target only when a direct dependency changes. A target that uses a type from further down would
// keep its old layout, and corrupt memory. ARCHITECTURE.md says which of them a target may import.
for target in package.targets {
    func names(in target: Target?) -> [String] {
        (target?.dependencies ?? []).compactMap {
            if case .byNameItem(let name, nil) = $0 { name } else { nil }
        }
    }
    var known = names(in: target)
    var pending = known
    while let name = pending.popLast() {
        for next in names(in: package.targets.first { $0.name == name }) where !known.contains(next)
        {
            known.append(next)
            pending.append(next)
            target.dependencies.append(.byName(name: next))
        }
    }
}

// Set by Scripts/build, whose folder this package shares with the examples. SwiftPM resolves only what a dependency's products need,
// so a build of the examples would otherwise delete the programs' packages, and the next build would compile them again.
if Context.environment["AVIARY_SHARED_BUILD"] != nil {
    package.products += ["aviary", "aviary-server"].map { .executable(name: $0, targets: [$0]) }
}

// The plugin is for those who make the documentation; nobody else has to fetch it.
if Context.environment["AVIARY_DOCS"] != nil {
    package.dependencies.append(
        .package(url: "https://github.com/swiftlang/swift-docc-plugin", from: "1.5.0"))
}

// Set by Scripts/fuzz: our own code is built so that libFuzzer sees what an input reaches.
if Context.environment["AVIARY_FUZZING"] != nil {
    let ours = [
        "AviaryWire", "AviaryTLS", "Zab", "AviaryCore", "AviaryStorage", "AviaryServer",
        "AviaryRecipes", "AviaryFuzzing", "AviaryText", "AviaryConfiguration", "AviaryAdmin",
    ]
    for target in package.targets where ours.contains(target.name) {
        target.swiftSettings = (target.swiftSettings ?? []) + [.unsafeFlags(["-sanitize=fuzzer"])]
    }
    package.targets += [
        .target(name: "CFuzzer", path: "Tests/Fuzzing/CFuzzer"),
        .executableTarget(
            name: "aviary-fuzz", dependencies: ["AviaryFuzzing", "CFuzzer"],
            path: "Tests/Fuzzing/aviary-fuzz",
            swiftSettings: relaxed),
    ]
}

// Only our own targets are instrumented, so the sanitizers share one build of the dependencies.
if let sanitizer {
    // Optimizing these would take longer than the run.
    let large = ["AviaryAdmin", "AviaryRecipes", "AviaryTLS", "AviaryBulkTools", "AllocationTests"]
    for target in package.targets where target.type != .system {
        if large.contains(target.name) { target.swiftSettings? += unoptimized }
        target.swiftSettings?.append(.unsafeFlags(["-sanitize=\(sanitizer)"]))
        // In place of `standsAlone` too.
        target.linkerSettings = [.unsafeFlags(["-sanitize=\(sanitizer)"])]
        if target.swiftSettings == nil {
            target.cSettings = [.unsafeFlags(["-fsanitize=\(sanitizer)"])]
        }
    }
}

// Without this, ThreadSanitizer reports a race under each contended `Mutex`, for copy-on-write across threads,
// and after a continuation that is resumed before its task suspends.
if sanitizer == "thread" {
    let mutex = "$s15Synchronization12_MutexHandleV"
    let wrapped = [
        mutex + "9_lockSlowyys6UInt32VF", mutex + "11_unlockSlowyyF",
        "swift_release", "swift_release_n", "swift_isUniquelyReferenced_nonNull_native",
        "swift_continuation_await",
    ].flatMap { ["-Xlinker", "--wrap=" + $0] }
    package.targets.append(
        .target(
            name: "CSanitizedRuntime", path: "Tests/Support/CSanitizedRuntime",
            linkerSettings: [.unsafeFlags(wrapped)]))
    package.targets.first { $0.name == "aviary" }?.dependencies.append("CSanitizedRuntime")
    package.targets.append(
        .executableTarget(
            name: "RaceProbe", dependencies: ["CSanitizedRuntime"],
            path: "Tests/Programs/RaceProbe",
            swiftSettings: relaxed + [.unsafeFlags(["-sanitize=thread"])],
            linkerSettings: [.unsafeFlags(["-sanitize=thread"])]))
}
