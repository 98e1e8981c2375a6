import AviarySystem
import AviaryText

/// What the packaged `aviary.service` may use.
enum ServiceSandbox {
    private static let configurationDirectory = "/etc/aviary"
    private static let user = "aviary"
    private static let hidden = ["/tmp/", "/var/tmp/", "/home/", "/root/", "/run/user/"]
    private static let readOnly = ["/usr/", "/etc/", "/boot/", "/efi/"]

    static func runs(_ directory: String) -> Bool {
        resolved(directory) == resolved(configurationDirectory)
    }

    /// Why the service cannot use the path of a key, and the way out.
    ///
    /// - Parameter owned: the directories that it writes, which the operator will give to its user.
    static func obstacle(to path: String, named key: String, owning owned: [String]) -> String? {
        let real = resolved(path)
        let isHidden = hidden.contains { (path + "/").hasPrefix($0) || real.hasPrefix($0) }
        if isHidden || owned.contains(path) && readOnly.contains(where: real.hasPrefix) {
            let target =
                ["dataDir": "/var/lib/zookeeper", "dataLogDir": "/var/lib/zookeeper-log"][key]
                ?? "PATH"
            return
                "Aviary's systemd service cannot \(isHidden ? "see" : "write") it; pass --set \(key)=\(target) and move it there after stopping Apache"
        }
        let given = owned.map(resolved)
        let closed = real.indices.filter { real[$0] == "/" }.dropLast().map { String(real[...$0]) }
            .first {
                !given.contains(where: $0.hasPrefix) && !mayEnter($0)
            }
        return closed.map {
            "the systemd service's user \(user) may not enter \($0); allow that with: chmod o+x \(Words.forShell($0))"
        }
    }

    /// Without symbolic links, and with a trailing slash.
    private static func resolved(_ path: String) -> String {
        (Files.canonical(path) ?? path).split(separator: "/").map { "/" + $0 }.joined() + "/"
    }

    private static func mayEnter(_ directory: String) -> Bool {
        guard let status = try? Files.status(of: directory) else { return true }
        let ids = Environment.ids(ofUser: user)
        let shift: UInt32 = status.owner == ids?.user ? 6 : status.group == ids?.group ? 3 : 0
        return (status.mode >> shift) & 1 == 1
    }
}
