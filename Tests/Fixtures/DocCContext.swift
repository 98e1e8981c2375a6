// What the examples of the documentation take for granted. Scripts/check-docc compiles it; nothing runs it.
import AviaryClient
import AviaryRecipes
import AviaryTesting

func given<Value>() -> Value { fatalError("compiled only") }

let zk: ZooKeeper = given()
let grant: Grant = given()
let ids: IDBlocks = given()
let limits: ConfigurationNode<Limits> = given()
let registry: ServiceRegistry = given()
let (servers, name, address, password): (String, String, String, String) = given()
let (host, otherHost, hostID, port, portID): (String, String, String, String, String) = given()
let (report, current, pathOfCertificate): (String, String, String) = given()
let (storage, flows, router): (Component, Component, Component) = given()
let names: [String] = []
let bytes: [UInt8] = []
let files: [String: [UInt8]] = [:]
let hosts: [(id: String, weight: Int)] = []
let known: Int32 = 0

struct Component {
    var target: String? {
        get { nil }
        nonmutating set {}
    }

    func write(_ text: String, fence: Int64) async throws {}
    func invalidate(_ key: String) {}
}

struct Limits: Codable {
    func doubled() -> Limits { self }
}

struct Network: StoredObject {
    var id: String
    var ports: [String] = []
}

struct Port: StoredObject {
    var id: String
    var network: String?
}

struct NoInstance: Error {}
struct PartFailed: Error {}

func apply(_ settings: some Sendable) {}
func computePart() async throws {}
func connect(_ address: String?, _ port: Int32?) async throws {}
func invalidate(_ path: Path) {}
func lead(_ grant: Grant) async throws {}
func nextPlan(term: Int64) async throws -> String { "" }
func readEverythingAgain() async throws {}
func removeOldEntries() async throws {}
func schedule(term: Int64) async throws {}
func send(_ letter: String) async throws {}
func serve(with zk: ZooKeeper? = nil) async throws {}
func share(_ work: some Any, among members: [String]) {}
func work(with zk: ZooKeeper) async throws {}
