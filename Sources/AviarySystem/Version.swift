import AviaryText
import CGlibc

/// This build's version, and the ZooKeeper version it is compatible with.
package enum AviaryVersion {
    /// Aviary's own version, also used for the package, the archive, the image and the chart.
    package static let number = "2.1.0"
    /// The ZooKeeper release whose protocol, file formats and responses Aviary is compatible with.
    package static let compatible = "3.10.0"
}

extension AviaryVersion {
    /// The version in four-letter word responses. Monitoring tools expect it to start with
    /// `X.Y.Z-`.
    package static let zooKeeperText =
        "\(compatible)-aviary-\(number), built on \(buildDate) 00:00 UTC"

    /// The version, with the commit as build metadata if it is known: `1.1.0+1a2b3c4d`.
    package static var withCommit: String {
        let commit = unsafe String(cString: aviary_build_commit())
        return commit.isEmpty ? number : "\(number)+\(commit)"
    }

    private static let buildDate = isoDate(unsafe String(cString: aviary_build_date()))

    /// - Parameter date: as a C compiler writes it: `Feb  1 2026`.
    static func isoDate(_ date: String) -> String {
        Timestamp(date + " 00:00").map { String($0.text.prefix(10)) } ?? date
    }
}
