import AviarySystem
import NIOCore

/// A listening TCP socket, as `/proc` shows it.
struct ListeningSocket: Hashable, CustomStringConvertible {
    private static let maximumTableBytes = 256 << 20
    private static let listenState: Substring = "0A"

    let address: String
    let port: Int

    var description: String {
        address.contains(":") ? "[\(address)]:\(port)" : "\(address):\(port)"
    }

    /// Whether whoever reaches the other socket also reaches this one.
    func covers(_ other: ListeningSocket) -> Bool {
        accepts(other) || port == other.port && HostAddresses.isLoopback(other.address)
    }

    private func accepts(_ other: ListeningSocket) -> Bool {
        port == other.port
            && (address == other.address || address == "::"
                || address == "0.0.0.0" && !other.address.contains(":"))
    }

    /// All sockets of the process that takes connections to `host`; nil if the caller cannot see it.
    static func ofProcess(at host: String, port: Int) -> [ListeningSocket]? {
        let all = byInode()
        let targets = (HostAddresses.texts(of: host) ?? []).map {
            ListeningSocket(address: $0, port: port)
        }
        for process in Files.names(in: "/proc") ?? [] where Int(process) != nil {
            let own = (Files.names(in: "/proc/\(process)/fd") ?? []).compactMap { name in
                let link = "/proc/\(process)/fd/\(name)"
                let socket = (try? Files.status(of: link)).flatMap { all[$0.inode] }
                // A file may have the same inode number, but it also has a path.
                return socket != nil && Files.canonical(link) == nil ? socket : nil
            }
            if own.contains(where: { targets.contains(where: $0.accepts) }) {
                return own.sorted { $0.description < $1.description }
            }
        }
        return nil
    }

    private static func byInode() -> [UInt64: ListeningSocket] {
        var sockets: [UInt64: ListeningSocket] = [:]
        for table in ["/proc/net/tcp", "/proc/net/tcp6"] {
            let bytes = (try? Files.read(table, limit: maximumTableBytes)) ?? []
            for line in bytes.split(separator: UInt8(ascii: "\n")) {
                let fields = String(decoding: line, as: UTF8.self).split(separator: " ")
                guard fields.count > 9, fields[3] == listenState, let inode = UInt64(fields[9])
                else { continue }
                sockets[inode] = ListeningSocket(hexadecimal: fields[1])
            }
        }
        return sockets
    }
}

extension ListeningSocket {
    /// Parses a `description`.
    init?(_ text: Substring) {
        guard let match = text.wholeMatch(of: /\[?([^\]]+)\]?:(\d+)/), let port = Int(match.2)
        else { return nil }
        self.init(address: String(match.1), port: port)
    }

    /// The kernel prints an address as 32-bit words in the machine's byte order.
    private init?(hexadecimal text: Substring) {
        var bytes = ByteBuffer()
        for word in text.matches(of: /[0-9A-F]{8}/) {
            bytes.writeInteger(UInt32(word.output, radix: 16) ?? 0, endianness: .host)
        }
        guard let port = Int(text.suffix(4), radix: 16),
            let address = try? SocketAddress(packedIPAddress: bytes, port: port).ipAddress
        else { return nil }
        self.init(address: String(address.trimmingPrefix("::ffff:")), port: port)
    }
}
