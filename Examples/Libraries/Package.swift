// swift-tools-version: 6.2
import PackageDescription

// The examples' libraries, without Aviary's default traits. The package above needs those for its programs, and
// passing them on conditionally either fails to resolve or recompiles Aviary. Sources has links to its folders.
let libraries = ["HelixCluster", "MidoNetStorage", "OpenNetVMDatastore"]

let package = Package(
    name: "example-libraries",
    platforms: [.macOS(.v15)],
    products: libraries.map { .library(name: $0, targets: [$0]) },
    traits: [
        .trait(
            name: "TLS",
            description: "AviaryClient can encrypt its connections. Takes minutes to build.")
    ],
    dependencies: [
        .package(
            name: "aviary", path: "../..",
            traits: [.trait(name: "TLS", condition: .when(traits: ["TLS"]))])
    ],
    targets: libraries.map {
        .target(
            name: $0,
            dependencies: [
                .product(name: "AviaryClient", package: "aviary"),
                .product(name: "AviaryRecipes", package: "aviary"),
            ],
            swiftSettings: [
                .enableUpcomingFeature("ExistentialAny"),
                .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
            ])
    }
)
