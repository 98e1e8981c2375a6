// swift-tools-version: 6.2
import PackageDescription

// Uses the client as an application would, with each of its traits opposite to the default. The aliases let
// these modules share a build folder, and so all dependencies, with the default build.
let modules = [
    "AviaryClient", "AviaryRecipes", "AviaryWire", "AviaryDigests", "AviaryKerberos",
    "AviarySockets",
]
let aliases = Dictionary(uniqueKeysWithValues: modules.map { ($0, $0 + "WithTraits") })
// Aliases apply only if the package is called by its identity, which is the name of its folder.
let aviary = String(Context.packageDirectory.split(separator: "/").dropLast(2).last ?? "aviary")

let package = Package(
    name: "traits",
    platforms: [.macOS(.v15)],
    dependencies: [
        // Without CommandLine, SwiftPM would delete that trait's packages from the shared folder.
        .package(
            path: "../..",
            traits: ["CommandLine", "Metrics", "ServiceLifecycle", "Tracing"]),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-distributed-tracing", from: "1.7.3"),
    ],
    targets: [
        // The complete example of Services.md.
        .executableTarget(
            name: "Shop",
            dependencies: [
                .product(name: "AviaryRecipes", package: aviary, moduleAliases: aliases)
            ],
            path: "Shop", swiftSettings: [.unsafeFlags(["-Onone"])]),
        .testTarget(
            name: "TraitTests",
            dependencies: [
                .product(name: "AviaryRecipes", package: aviary, moduleAliases: aliases),
                .product(name: "MetricsTestKit", package: "swift-metrics"),
                .product(name: "InMemoryTracing", package: "swift-distributed-tracing"),
            ], path: "TraitTests",
            swiftSettings: [
                .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
                .unsafeFlags(["-Onone"]),
            ]),
    ]
)

// Set by Aviary's .ci/run: see the main package.
if Context.environment["AVIARY_STRICT"] != nil {
    for target in package.targets { target.swiftSettings?.append(.treatAllWarnings(as: .error)) }
}
