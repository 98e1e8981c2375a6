import ArgumentParser
import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryCore
import AviaryText
import AviaryWire

struct TenantCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tenant",
        abstract: "Add, list and remove the applications that share a running ensemble.",
        discussion: """
            A tenant has an identity, a subtree with its name, and optional limits. No file on a \
            server changes, and nothing restarts.

            Examples:
              export AVIARY_CLIENT_DIR=orders/clients/admin
              aviary tenant add billing --connections 50 --bytes 100M
              aviary tenant list
              aviary tenant remove billing
            """,
        subcommands: [AddTenantCommand.self, ListTenantsCommand.self, RemoveTenantCommand.self])

    static let exitStatus = """
        Exit status: 0 it is done; 1 it was refused; 2 wrong usage, or it failed. Repeat the command \
        to finish an interrupted run.
        """
}

extension TenantName {
    init(argument: String) throws {
        guard let name = TenantName(argument) else {
            throw ValidationError(
                "\"\(argument)\" cannot be a tenant's name; use up to 60 letters, digits, dots, - and _."
            )
        }
        guard SecuredEnsemble.subtree(of: argument) != nil else {
            throw ValidationError("The name \(argument) is reserved; choose another.")
        }
        self = name
    }

    /// Refuses a name whose key is another application's, since the command would act on that one.
    func checkOwnsKey(_ editor: EnsembleSettingsEditor) async throws {
        // A certificate still tells the name if the subtree is gone, or the root cannot be listed.
        let identity = TenantEntry(name: self).tenant(in: try await editor.read())?.identity
        let certified = identity?.scheme == "x509" ? identity?.tenantName : nil

        let owner = try await editor.zk.tenantNames()[key] ?? certified
        guard let owner, owner.key == key, owner != self else { return }
        throw EnsembleSettingsEditor.Refusal(
            description: "the key \(key) belongs to the application \(owner); name it \(owner), or "
                + "choose another name for a new one. Nothing was changed")
    }
}

extension ZooKeeper {
    /// The names of the top-level nodes by their keys; none if this client may not list the root.
    func tenantNames() async throws -> [String: TenantName] {
        do throws(ClientError) {
            try await sync()
            return TenantName.byKey(try await getChildren(.root))
        } catch {
            guard error.refusal == .noAuth else { throw error }
            return [:]
        }
    }

    /// Whether a node exists, also if this client may not read it.
    func hasNode(_ path: Path) async throws -> Bool {
        do throws(ClientError) {
            return try await exists(path) != nil
        } catch {
            guard error.refusal == .noAuth else { throw error }
            return true
        }
    }

    /// - Parameter task: what the rights are needed for, as in "--close".
    func requireSuperuser(for task: String) async throws {
        if try await whoAmI().contains(where: \.isSuperUser) { return }
        throw try await lackOfSuperuser(for: task)
    }

    func lackOfSuperuser(for task: String) async throws -> EnsembleSettingsEditor.Refusal {
        let own = try await whoAmI().map(\.redactedText).joined(separator: " and ")
        return .init(
            description:
                "\(task) needs the superuser, because administrators are bound by ACLs, and the server "
                + "sees \(own). Log in with the folder clients/admin from aviary init, or with --auth "
                + "digest:super:PASSWORD. Nothing was changed")
    }
}

extension AuthenticatedServers {
    /// The directory from `aviary init` that the client's folder lies in; nil if there is none.
    var initDirectory: String? {
        guard let folder = servers.encryption.directoryPath else { return nil }

        // The short form is for messages. It needs a path that names both levels.
        let short = folder.wholeMatch(of: #/(.+)/clients/[^./][^/]*/?/#).map { String($0.1) }
        return [short, "\(folder)/../.."].compactMap(\.self).first(where: SecuredEnsemble.exists)
    }

    /// A command for the operator to paste, with the servers and the client's folder of this one.
    /// Other logins are left out, since they may contain a password.
    func command(_ name: String, _ arguments: String) -> String {
        let options = [
            servers.encryption.directoryPath.map { "--client-dir \(Words.forShell($0))" },
            servers.namedServers.map {
                "--server \(Words.forShell(String($0.prefix { $0 != "/" })))"
            },
        ]
        return (["aviary", name] + options.compactMap(\.self) + [arguments]).joined(separator: " ")
    }
}
