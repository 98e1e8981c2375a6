package import AviaryWire
import NIOCore

/// A server's host and port. The name is resolved on each connection attempt.
package struct Host: Hashable, Sendable, CustomStringConvertible {
    /// A host name, an IP address or the path of a Unix socket.
    package var name: String
    package var port: Int

    package init(name: String, port: Int) {
        self.name = name
        self.port = port
    }

    package var isSocket: Bool { name.hasPrefix("/") }

    package var description: String {
        if isSocket { return "unix:\(name)" }
        return name.contains(":") ? "[\(name)]:\(port)" : "\(name):\(port)"
    }
}

/// `host:port,[::1]:2181,other/chroot`, or `unix:/path/of/socket:/chroot`. The default port is
/// 2181.
package struct ConnectString: Hashable, Sendable {
    package var hosts: [Host]
    /// The prefix of every path; nil if there is no chroot.
    package var chroot: Path?

    package static let defaultPort = 2181

    /// - Throws: an error that names a server by its position, since its text may have a password.
    package init(_ given: String) throws(ClientError) {
        // A string read from a file may end with a newline.
        let text = given.last?.isNewline == true ? String(given.dropLast()) : given
        do throws(ClientError) {
            try self.init(parsing: text)
        } catch {
            guard let correction = Self.correction(of: text), let detail = error.detail else {
                throw error
            }
            throw Self.refused("\(detail), as in \(correction)")
        }
    }

    /// A connect string as it may be printed, whether or not it is valid.
    package static func shown(_ text: String) -> String {
        guard let parsed = try? ConnectString(text) else { return AddressText.mask }
        guard let chroot = parsed.chroot?.description else { return text }
        return text.replacing(chroot, with: AddressText.hidingOptions(in: chroot))
    }

    private init(parsing text: String) throws(ClientError) {
        if text.hasPrefix(Self.socketPrefix) {
            let parts = text.dropFirst(Self.socketPrefix.count)
                .split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts[0].hasPrefix("/"), !AddressText.hasOptions(String(parts[0])) else {
                throw Self.refused("the address names no socket: write unix:/path/of/socket")
            }
            hosts = [Host(name: String(parts[0]), port: 0)]
            chroot = parts.count > 1 ? try Self.chroot(parts[1]) : nil
            return
        }
        if text.contains("://") {
            throw Self.refused("the address begins with a scheme: leave that out, and any login")
        }

        let slash = text.firstIndex(of: "/") ?? text.endIndex
        if slash < text.endIndex {
            if text[slash...].contains(where: { ",:".contains($0) }) {
                throw Self.refused(
                    "the address has a server after the path: write the path once, at the end")
            }
            chroot = try Self.chroot(text[slash...])
        }

        let servers = text[..<slash].split(separator: ",").map(\.withoutSurroundingWhitespace)
            .filter { !$0.isEmpty }
        if servers.isEmpty { throw Self.refused("the address names no server: write host:port") }
        hosts = try servers.enumerated().map { index, server throws(ClientError) in
            try Self.host(server, position: index + 1)
        }
    }

    /// The text without a common mistake; nil unless that is valid, and cannot have a password.
    private static func correction(of text: String) -> String? {
        if text.unicodeScalars.contains(where: "@?=%".unicodeScalars.contains) { return nil }

        let afterScheme = text.drop { $0.isLetter || $0 == "+" }
        let rest = afterScheme.hasPrefix("://") ? afterScheme.dropFirst("://".count) : text[...]
        let servers = rest.split { ",;".contains($0) || $0.isWhitespace }
        let corrected = withPathAtEnd(servers.joined(separator: ","))
        return (try? ConnectString(parsing: corrected)) == nil ? nil : corrected
    }

    /// Corrects `one:2181/app,two:2181/app` or `one/app:2181`.
    private static func withPathAtEnd(_ text: String) -> String {
        var paths: [Substring] = []
        let hosts = text.split(separator: ",").map { part in
            let part = part.withoutSurroundingWhitespace
            let slash = part.firstIndex(of: "/") ?? part.endIndex
            let colon = part[slash...].lastIndex(of: ":") ?? part.endIndex
            if slash < part.endIndex { paths.append(part[slash..<colon]) }
            return part[..<slash] + part[colon...]
        }
        let isOne = paths.allSatisfy { $0 == paths.first }
        return hosts.joined(separator: ",") + (isOne ? paths.first ?? "" : "/path")
    }

    private static let socketPrefix = "unix:"

    private static func chroot(_ text: Substring) throws(ClientError) -> Path? {
        let path = Path(text)
        guard path.isValid else { throw refused("the chroot is not a valid path") }
        return path == .root ? nil : path
    }

    /// - Parameter position: the server's place in the list, from 1.
    private static func host(_ text: Substring, position: Int) throws(ClientError) -> Host {
        func refusal(_ problem: String) -> ClientError {
            refused("server \(position) of the address \(problem)")
        }
        if text.contains(where: { $0 == ";" || $0.isWhitespace }) {
            throw refusal("has a space or a semicolon: write commas between servers")
        }

        let name: Substring
        var port: Substring
        if text.first == "[" {
            guard let bracket = text.firstIndex(of: "]") else {
                throw refusal("has no closing bracket: write [address]:port")
            }
            name = text[text.index(after: text.startIndex)..<bracket]
            port = text[text.index(after: bracket)...]
            guard port.isEmpty || port.first == ":" else {
                throw refusal("has no colon after the bracket: write [address]:port")
            }
            port = port.dropFirst()
        } else if let colon = text.lastIndex(of: ":") {
            name = text[..<colon]
            port = text[text.index(after: colon)...]
        } else {
            name = text
            port = ""
        }

        // Errors and logs print the hosts. One with a login spoils the whole list, because a comma
        // in its password makes the neighbours pieces of that.
        guard isNameOrAddress(name) else {
            throw refusal("has no valid host: write host:port, without a login or options")
        }
        if port.isEmpty { return Host(name: String(name), port: defaultPort) }
        guard let number = UInt16(port), number > 0 else {
            throw refusal("is invalid: the port must be a number from 1 to 65535")
        }
        return Host(name: String(name), port: Int(number))
    }

    private static func isNameOrAddress(_ name: Substring) -> Bool {
        func isName(_ text: Substring) -> Bool {
            !text.isEmpty && text.allSatisfy { $0.isLetter || $0.isNumber || ".-_".contains($0) }
        }
        guard name.contains(":") else { return isName(name) }

        // An IPv6 address may end with an interface, as in `fe80::1%eth0`.
        let parts = name.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
        return (try? SocketAddress(ipAddress: String(parts[0]), port: 0)) != nil
            && parts.dropFirst().allSatisfy(isName)
    }

    private static func refused(_ detail: String) -> ClientError {
        ClientError(.invalidArgument, operation: "connect string", detail: detail)
    }
}

extension Path {
    /// The server-side path, with the chroot prepended.
    package func prefixed(by chroot: Path?) -> Path {
        guard let chroot else { return self }
        return self == .root ? chroot : Path(chroot.bytes + bytes)
    }

    /// The client-side path, with the chroot removed. A path outside the chroot is unchanged.
    package func stripped(of chroot: Path?) -> Path {
        guard let chroot, bytes.starts(with: chroot.bytes) else { return self }
        if bytes.count == chroot.bytes.count { return .root }
        guard bytes[chroot.bytes.count] == UInt8(ascii: "/") else { return self }
        return Path(Array(bytes[chroot.bytes.count...]))
    }
}
