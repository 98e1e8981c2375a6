import ArgumentParser
import AviaryClient
import AviaryRecipes
import Daemons
import Shared

/// The public keys of users, who change their own and read everybody's.
@main
struct KeyStore: AsyncParsableCommand {
    enum Role: String, CaseIterable, ExpressibleByArgument {
        case owner, verifier
    }

    @OptionGroup var daemon: Daemon
    @Option(help: "With --server: an owner publishes keys, the default; a verifier only reads.")
    var role: Role?
    @Option(help: "Whose keys to publish; the password is the same.") var user = "carol"

    func validate() throws { try daemon.validate(role: role) }

    func run() async throws {
        let (user, isAlone) = (user, daemon.server == nil)
        try await daemon.run(2) { zk, number in
            while role == .verifier { try await Task.sleep(for: .seconds(3600)) }
            let user = isAlone ? ["alice", "bob"][number - 1] : user
            let owner = try await KeyOwner(zk, user: user, password: user)
            for number in 1... {
                try await owner.publish("laptop", randomKey())
                try await Task.sleep(for: .seconds(2))
                // The laptop is lost: nobody is to trust its key any more. Then there is another.
                if number.isMultiple(of: 5) { try await owner.revoke("laptop") }
            }
        } show: { zk in
            let ring = KeyRing(zk)
            try await first({ try await ring.follow() }, { try await show(zk, ring) })
        }
    }

    /// Lists the keys as a verifier of signatures gets them.
    private func show(_ zk: ZooKeeper, _ ring: KeyRing) async throws {
        try await TreeCache.withCache(zk, of: keysPath) { cache in
            var screen = Screen()
            for try await _ in cache.updates {
                var lines: [String] = []
                for user in cache.children(of: keysPath).map(\.path) {
                    for node in cache.children(of: user) {
                        let key = try await ring.key(
                            node.path.lastComponent, of: user.lastComponent)
                        if let key {
                            lines.append("\(node.path) version \(node.stat.version): \(key)")
                        }
                    }
                }
                screen.show(lines)
            }
        }
    }
}

let keysPath: Path = "/keys"

private func randomKey() -> String {
    "ed25519 " + (0..<2).map { _ in String(UInt64.random(in: 0 ... .max), radix: 36) }.joined()
}

/// Publishes the keys of one user at `/keys/<user>/<key's name>`. All may read them; nobody else may add,
/// change or delete one.
struct KeyOwner: Sendable {
    private let zk: ZooKeeper
    private let folder: Path
    private let acl: [ACL]

    /// - Throws: `.refused(.noAuth)` when keys are published, if the user has another password.
    init(_ zk: ZooKeeper, user: String, password: String) async throws {
        self.zk = zk
        folder = keysPath / user
        acl = [.digest(.all, user: user, password: password)] + ACL.readableByAll
        try await zk.addAuth(scheme: "digest", "\(user):\(password)")
        try await zk.ensurePath(keysPath)
        do throws(ClientError) {
            try await zk.create(folder, acl: acl)
        } catch {
            guard error.refusal == .nodeExists else { throw error }
        }
    }

    /// A new key, or another in place of the old one.
    func publish(_ name: String, _ key: String) async throws {
        do throws(ClientError) {
            try await zk.setData(folder / name, key)
        } catch {
            guard error.refusal == .noNode else { throw error }
            try await zk.create(folder / name, key, acl: acl)
        }
    }

    func revoke(_ name: String) async throws {
        try await zk.delete(folder / name)
    }
}
