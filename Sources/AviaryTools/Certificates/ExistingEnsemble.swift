import AviaryCommandLine
import AviaryConfiguration
import AviarySystem
import AviaryWire
import Zab

/// The servers listed in an Aviary or Apache `zoo.cfg`. They may run on other machines.
struct ExistingEnsemble {
    let names: ServerNames
    /// The absolute path of the directory that contains the file.
    let directory: String
    let configuration: ServerConfiguration

    init(_ file: String) throws(UsageError) {
        do throws(ConfigurationError) {
            configuration = try ForeignConfiguration.read(file).0
        } catch {
            throw UsageError(error.description)
        }
        directory = Files.canonical(file).map(Files.directory(of:)) ?? "."
        let members = configuration.ensemble?.members ?? []
        if members.isEmpty {
            names = ServerNames([(1, [Environment.machine.host])])
        } else {
            names = ServerNames(members.map { ($0.id.rawValue, $0.addresses.map(\.host)) })
        }
    }

    /// Refuses servers that have TLS already. New CAs in place of theirs would lock every client out.
    func checkHasNoKeyStore() throws(UsageError) {
        for side in EnsembleCA.Side.allCases {
            guard let entry = configuration.origins[side.keyPrefix + "keyStore.location"],
                !entry.value.isEmpty
            else { continue }
            throw UsageError(
                "the servers have certificates already, in \(entry.key)=\(entry.value), and those of new "
                    + "CAs would lock their clients out. Nothing was written. If you have lost the "
                    + "directory from aviary init, see \"The directory of init is lost\" in security.md"
            )
        }
    }
}

/// Reads a `zoo.cfg` that may belong to another machine.
enum ForeignConfiguration {
    /// - Parameter own: the local server folder that holds the files until they are copied to the
    ///   paths in `zoo.cfg`.
    /// - Returns: the configuration. If there is no `myid` on this machine, the first member's id
    ///   is used as the server id.
    static func read(
        _ path: String, in own: ServerFolder? = nil
    ) throws(ConfigurationError) -> (ServerConfiguration, [ConfigurationWarning]) {
        let text = try Self.text(at: path)
        var members = text
        // The server will not run in this working directory, so only files beside the `zoo.cfg` are
        // read.
        let folder = Files.directoryPrefix(of: path)
        var (configuration, warnings) = try ZooCfg.parse(
            own?.relocating(text) ?? text, file: path, flags: .stored(beside: path),
            exists: { $0.hasPrefix(folder) && Files.exists($0) },
            readFile: { file throws(TextFileError) in
                if let id = own?.server.id, id != 0, file.hasSuffix("/myid") { return "\(id)" }
                // A folder that was copied back from its server has that server's dynamic file.
                let copy = folder + (file.split(separator: "/").last ?? "")
                do throws(TextFileError) {
                    let content = try readTextFile(own != nil && Files.exists(copy) ? copy : file)
                    guard file.hasSuffix("/myid") else {
                        members += "\n" + content
                        return content
                    }
                    // Distribution packages install a placeholder `myid` that contains instructions
                    // instead of a number.
                    let isNumber = content.contains(where: \.isNumber) && !content.contains(" ")
                    return isNumber ? content : firstMember(in: members) ?? content
                } catch {
                    guard file.hasSuffix("/myid"), let first = firstMember(in: members) else {
                        throw error
                    }
                    return first
                }
            })
        configuration.file = path
        return (configuration, warnings)
    }

    static func text(at path: String) throws(ConfigurationError) -> String {
        do throws(TextFileError) {
            return try readTextFile(path, mayBeLatin1: true)
        } catch {
            throw ConfigurationError(file: path, line: nil, reason: error.reason)
        }
    }

    private static func firstMember(in text: String) -> String? {
        for line in text.split(whereSeparator: \.isNewline) {
            let line = line.drop(while: \.isWhitespace)
            guard line.hasPrefix("server.") else { continue }
            let number = line.dropFirst("server.".count).prefix(while: \.isNumber)
            if !number.isEmpty { return String(number) }
        }
        return nil
    }
}
