package import AviaryCore

/// The client that holds the most memory on a member.
package struct MemoryHolder: Hashable, Codable, Sendable {
    /// A client that holds less is not worth naming.
    private static let minimumBytes = 1 << 20

    var client: LoadClient
    /// The memory of its connection, its buffers and its watches.
    let bytes: Int
    let watchBytes: Int

    package init?(_ largest: ServerCore.Holding?, in reading: LoadReading) {
        guard let largest, largest.bytes >= Self.minimumBytes else {
            return nil
        }
        client = LoadClient(largest.source, in: reading)
        (bytes, watchBytes) = (largest.bytes, largest.watchBytes)
    }

    /// It contains the client's own text, which is not escaped.
    package var phrase: String {
        "\(client.name) holds \(bytes >> 20) MiB, mostly in \(watchBytes > bytes / 2 ? "watches" : "buffers")"
    }
}
