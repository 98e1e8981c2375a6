// swift-tools-version: 6.2
import PackageDescription

let settings: [SwiftSetting] = [
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    // For these targets only, so that the tests share a build of Aviary and its dependencies.
    .unsafeFlags(["-enable-testing"]),
]

let client = Target.Dependency.product(name: "AviaryClient", package: "aviary")
let recipes = Target.Dependency.product(name: "AviaryRecipes", package: "aviary")
let testing = Target.Dependency.product(name: "AviaryTesting", package: "aviary")
let nio = Target.Dependency.product(name: "NIOPosix", package: "swift-nio")
let arguments = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let subprocess = Target.Dependency.product(name: "Subprocess", package: "swift-subprocess")

/// A program in a folder of its own.
func program(
    _ name: String, in folder: String = "", with others: [Target.Dependency] = [],
    besides files: [String] = []
) -> Target {
    .executableTarget(
        name: name, dependencies: ["Shared", client, recipes, arguments] + others,
        path: folder + name, exclude: ["README.md"] + files, swiftSettings: settings)
}

/// A library that other packages can import. It knows nothing of the demo.
func library(_ name: String, path: String) -> Target {
    .target(name: name, dependencies: [client, recipes], path: path, swiftSettings: settings)
}

func tests(_ name: String, of programs: [Target.Dependency]) -> Target {
    .testTarget(
        name: name, dependencies: ["Shared", client, recipes, testing] + programs,
        path: "Tests/" + name,
        swiftSettings: settings)
}

let package = Package(
    name: "examples",
    platforms: [.macOS(.v15)],
    products: [
        .library(name: "HelixCluster", targets: ["HelixCluster"]),
        .library(name: "MidoNetStorage", targets: ["MidoNetStorage"]),
        .library(name: "OpenNetVMDatastore", targets: ["OpenNetVMDatastore"]),
    ],
    dependencies: [
        .package(name: "aviary", path: ".."),
        .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
        .package(url: "https://github.com/swiftlang/swift-subprocess", from: "1.0.2", traits: []),
    ],
    targets: [
        // What a program needs besides its idea: a server of its own, and a screen that changes.
        .target(
            name: "Shared", dependencies: [client, recipes, testing, arguments, nio],
            path: "Shared", swiftSettings: settings),
        tests("SharedTests", of: []),
        library("HelixCluster", path: "Helix/Cluster"),
        program("Helix", with: ["HelixCluster", subprocess], besides: ["Cluster"]),
        tests("HelixTests", of: ["Helix", "Daemons", "Programs"]),
        library("MidoNetStorage", path: "MidoNet/Storage"),
        // TAP devices and packet headers, for MidoNet and openNetVM.
        .target(name: "CDatapath", path: "CDatapath"),
        .target(
            name: "Datapath", dependencies: ["CDatapath"], path: "Datapath", exclude: ["lab.sh"],
            swiftSettings: settings),
        program(
            "MidoNet", with: ["MidoNetStorage", "CDatapath", "Datapath", nio, subprocess],
            besides: ["Storage", "Packets.md", "lab"]),
        tests("MidoNetTests", of: ["MidoNet", "Programs", subprocess]),
        library("OpenNetVMDatastore", path: "OpenNetVM/Datastore"),
        program(
            "OpenNetVM", with: ["OpenNetVMDatastore", "Datapath", nio],
            besides: [
                "Datastore", "cleanup", "go", "join", "lab", "leave", "Frames.md", "settings.sh",
            ]),
        tests("OpenNetVMTests", of: ["OpenNetVM", "Programs"]),

        // What the programs of the next lines have in common: sessions, Ctrl-C, questions in lines.
        .target(
            name: "Daemons", dependencies: ["Shared", client, recipes, arguments, nio],
            path: "Services/Daemons", swiftSettings: settings),
        program("Gateway", in: "Services/", with: ["Daemons"]),
        program("KeyStore", in: "Services/", with: ["Daemons"]),
        program("MasterWorker", in: "Services/", with: ["Daemons"]),
        program("MetadataServers", in: "Services/", with: ["Daemons"]),
        program("NameServer", in: "Services/", with: ["Daemons", nio]),
        program("PIDFile", in: "Services/", with: ["Daemons"]),
        program("Broker", with: ["Daemons"]),
        program("Fetcher", with: ["Daemons"]),
        program("Indexer", with: ["Daemons"]),
        // Processes that tests kill.
        .target(
            name: "Programs", dependencies: [client, testing, subprocess], path: "Tests/Programs",
            swiftSettings: settings),
        tests(
            "ServicesTests",
            of: [
                "Gateway", "KeyStore", "MasterWorker", "MetadataServers", "NameServer", "PIDFile",
                "Daemons", "Programs",
            ]),
        tests("BrokerTests", of: ["Broker", "Daemons", "Programs"]),
        tests("FetcherTests", of: ["Fetcher", "Daemons", "Programs"]),
        tests("IndexerTests", of: ["Indexer", "Daemons", "Programs"]),
    ]
)

// No benchmark measures these, and without optimization they compile in a third of the time.
let unoptimized = [
    "Broker", "Fetcher", "Indexer", "Gateway", "KeyStore", "MasterWorker", "MetadataServers",
    "NameServer", "PIDFile", "Programs",
]
for target in package.targets where target.isTest || unoptimized.contains(target.name) {
    target.swiftSettings?.append(
        .unsafeFlags(["-Onone", "-no-emit-module-separately-wmo"], .when(configuration: .release)))
}

// Set by Aviary's .ci/run: see the main package.
if Context.environment["AVIARY_STRICT"] != nil {
    for target in package.targets { target.swiftSettings?.append(.treatAllWarnings(as: .error)) }
}
