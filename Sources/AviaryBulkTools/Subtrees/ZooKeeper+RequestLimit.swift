import AviaryClient

extension ZooKeeper {
    /// A length for multis that the server accepts, and that stays below the default `jute.maxbuffer`.
    ///
    /// The lengths are tried in ascending order, so a lower limit costs only one connection.
    ///
    /// - Parameter total: the length of all the multis together. No more is tried.
    func acceptedRequestBytes(upTo total: Int) async throws(ClientError) -> Int {
        var accepted = 1 << 10
        for step in [2 << 10, 16 << 10, 128 << 10, 1_000_000] where accepted < total {
            let length = min(step, total, configuration.maximumRequestBytes)
            guard try await acceptsRequest(byteCount: length - (chroot?.bytes.count ?? 0)) else {
                break
            }
            accepted = length
        }
        return accepted
    }

    /// Whether the server accepts a request of this length, not counting the chroot.
    ///
    /// A server does not report its `jute.maxbuffer`, but closes the connection when it receives a
    /// longer request. This method sends a read request of the given length; if the server closes
    /// the connection, the client reconnects automatically.
    func acceptsRequest(byteCount: Int) async throws(ClientError) -> Bool {
        // The header, the path's length, its slash and the watch flag.
        let overhead = 14
        let name = [UInt8](repeating: UInt8(ascii: "x"), count: max(1, byteCount - overhead))
        do {
            _ = try await submit(.exists(Path.root.child(name))).value
            return true
        } catch {
            guard error.code == .connectionLost else { throw error }
            return false
        }
    }
}
