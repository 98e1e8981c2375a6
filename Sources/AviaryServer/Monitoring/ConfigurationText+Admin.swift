import AviaryConfiguration
import AviarySystem
package import AviaryWire

/// The settings and file information that the admin server reports.
extension ConfigurationText {
    /// The `zoo.cfg` as it is now, without its secrets.
    package var initialText: String {
        guard let file = configuration.file, let text = try? readTextFile(file, mayBeLatin1: true)
        else { return "" }
        return PropertiesText.rewriting(text) { key, lines in
            // A password must be masked even if it is commented out or its key is misspelled.
            let isKnown = key.map {
                ConfigurationKey.named(ConfigurationKey.canonicalName(of: $0)) != nil
            }
            guard SecretSetting.matches(key ?? lines) || isKnown == false else { return lines }
            let end = lines.last?.isNewline == true ? lines.suffix(1) : ""
            return (key.map { "\($0)=" } ?? "# ") + SecretSetting.placeholder + end
        }
    }

    /// The settings that differ from the defaults, as Java's properties.
    package var properties: [(String, String)] {
        configuration.changedSettings.map { ("zookeeper.\($0.key)", $0.value) }
            .sorted { $0.0 < $1.0 }
    }

    /// The newest snapshot's zxid, formatted as Apache does, and its modification time in seconds
    /// since 1970.
    package var lastSnapshot: (zxid: String, seconds: Int64) {
        guard let newest = newestSnapshot else { return ("ffffffffffffffff", 0) }
        return (String(newest.zxid.rawValue, radix: 16), newest.seconds)
    }

    /// The newest snapshot's zxid, size in bytes and modification time.
    package var newestSnapshot: (zxid: Zxid, size: Int, seconds: Int64)? {
        let directory = configuration.snapshotDirectory
        let prefix = "snapshot."
        let newest = (Files.names(in: directory) ?? []).compactMap { name -> (Int64, String)? in
            guard name.hasPrefix(prefix) else { return nil }
            let digits = name.dropFirst(prefix.count).prefix { $0 != "." }
            return Int64(digits, radix: 16).map { ($0, name) }
        }.max { $0.0 < $1.0 }
        guard let newest, let file = try? Files.status(of: "\(directory)/\(newest.1)")
        else { return nil }
        return (Zxid(newest.0), file.size, file.modified)
    }

    /// The free space and size of each data directory's disk, in bytes.
    package var disks: [(directory: String, free: Int, size: Int)] {
        Set([configuration.dataDir, configuration.dataLogDir]).sorted().compactMap { directory in
            Files.space(at: directory).map { (directory, $0.free, $0.size) }
        }
    }

    /// The values of `disks`, as Prometheus metric families.
    var diskFamilies: [PrometheusText.Family] {
        let disks = disks
        return [
            PrometheusText.Family(
                "aviary_disk_free_bytes", .gauge, "Free bytes on the disk of a data directory.",
                disks.map { ([("dir", $0.directory)], Double($0.free)) }),
            PrometheusText.Family(
                "aviary_disk_size_bytes", .gauge, "Bytes of the disk of a data directory.",
                disks.map { ([("dir", $0.directory)], Double($0.size)) }),
        ]
    }
}
