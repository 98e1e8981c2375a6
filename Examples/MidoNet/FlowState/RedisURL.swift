import FoundationEssentials

/// `redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]`. The description omits the login.
struct RedisURL: Sendable, CustomStringConvertible {
    let host: String
    let port: Int
    let database: UInt16
    /// The arguments of `AUTH`; empty without a login.
    let login: [String]

    init?(argument: String) {
        guard let url = URLComponents(string: argument),
            url.scheme == "redis" || url.scheme == "valkey", url.query == nil, url.fragment == nil,
            let host = url.host?.filter({ $0 != "[" && $0 != "]" }), !host.isEmpty,
            (1...65535).contains(url.port ?? 1),
            let database = url.path.count > 1 ? UInt16(url.path.dropFirst()) : 0
        else { return nil }
        self.host = host
        port = url.port ?? 6379
        self.database = database
        login = [url.user, url.password].compactMap(\.self).filter { !$0.isEmpty }
    }

    var description: String {
        "redis://\(host.contains(":") ? "[\(host)]" : host):\(port)/\(database)"
    }
}
