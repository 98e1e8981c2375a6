import AviaryClient
import AviaryCommandLine
import AviaryConfiguration
import AviaryStorage
import AviarySystem
import AviaryText
import AviaryWire
import NIOCore

/// Downloads a snapshot from a server's client port, with the four letter word `snap`.
enum SnapshotFetch {
    /// How long the server may send nothing before the download fails.
    private static let stallLimit = TimeAmount.seconds(60)
    private static let maximumLineByteCount = 4096

    /// Writes a snapshot with every write that was acknowledged before the call. It is not verified yet.
    ///
    /// - Returns: the file's name.
    static func run(_ servers: ServerOptions, _ words: WordClient, into directory: String)
        async throws -> String
    {
        // After a sync, this server's tree has every acknowledged write, even if it is a follower.
        let (server, synced) = try await servers.withSession { zk in
            let server = zk.connectedServer
            try await zk.submit(.sync()).value
            return (server == zk.connectedServer ? server : nil, zk.lastZxid)
        }
        guard let server else {
            throw StorageError(.failed, "the connection to the server was lost; try again")
        }
        let host = try ConnectString(server).hosts[0]
        do {
            let connection = try await words.open(.snapshot, at: host, silenceLimit: stallLimit)
            defer { connection.close() }
            let (zxid, start) = try await head(from: server, on: connection)
            // One name may resolve to several servers, so this connection may reach a different one
            // than the session did.
            guard Zxid(Int64(bitPattern: zxid)) >= synced else {
                throw StorageError(
                    .failed,
                    "the snapshot from \(server) lacks acknowledged writes up to \(synced); name a "
                        + "member itself in --server, not a load balancer")
            }
            let name = "snapshot.\(String(zxid, radix: 16))"
            try await save(start, connection, to: "\(directory)/\(name)")
            return name
        } catch let failure as WordFailure {
            throw StorageError(.failed, "\(server) \(failure)")
        }
    }

    /// Reads the first line. Returns its zxid, and the bytes that have arrived after it.
    private static func head(from server: String, on connection: WordConnection) async throws -> (
        zxid: UInt64, start: [UInt8]
    ) {
        var bytes: [UInt8] = []
        while bytes.count <= maximumLineByteCount, let more = try await connection.readUnlessEnded()
        {
            bytes += more.readableBytesView
            guard let end = bytes.firstIndex(of: UInt8(ascii: "\n")) else { continue }
            let line = Path.shown(Array(bytes[..<end]))
            let prefix = "snapshot 0x"
            guard line.hasPrefix(prefix), let zxid = UInt64(line.dropFirst(prefix.count), radix: 16)
            else {
                throw StorageError(
                    .failed,
                    "\(server) refused the backup: \(line)".adding(loginNote: connection.loginNote))
            }
            return (zxid, Array(bytes[(end + 1)...]))
        }
        throw StorageError(
            .failed,
            "\(server) sent no snapshot; for Apache ZooKeeper, run aviary backup on the server "
                + "with its zoo.cfg")
    }

    /// A broken connection is not treated as a failure here, because the snapshot's checksum shows later
    /// whether the download is complete.
    private static func save(_ start: [UInt8], _ connection: WordConnection, to path: String)
        async throws
    {
        let file = try attempt("create \(path)") {
            try Descriptor.open(path, .overwrite, permissions: 0o600)
        }
        defer { file.close() }
        try attempt("write \(path)") { try file.write(start) }
        while let bytes = try await connection.readUnlessEnded() {
            try attempt("write \(path)") { try file.write(Array(bytes.readableBytesView)) }
        }
        try attempt("sync \(path)") { try file.sync() }
    }
}
