import AviaryClient

/// One instance of a service and its address, with the same fields and JSON format as Curator's
/// `ServiceInstance`.
public struct ServiceInstance: Hashable, Identifiable, Sendable {
    /// How long an instance remains registered.
    public enum Kind: String, Hashable, Sendable {
        /// The instance stays registered as long as its session lives.
        case dynamic = "DYNAMIC"
        /// Like ``dynamic``, but the server appends a sequence number to the node's name.
        case dynamicSequential = "DYNAMIC_SEQUENTIAL"
        /// The instance stays registered until a client removes it.
        case `static` = "STATIC"
        /// The same as ``static``.
        case permanent = "PERMANENT"

        var isEphemeral: Bool { self == .dynamic || self == .dynamicSequential }
    }

    public var name: String
    /// The instance's id. Use a new id for each registration, because Curator's caches do not
    /// detect new data under an existing id.
    public var id: String
    public var address: String?
    public var port: Int32?
    public var sslPort: Int32?
    /// Arbitrary data. Java's typed clients expect `@class`, with a class name, as the first member
    /// of an object; this library treats that member as ordinary text.
    public var payload: JSON?
    /// The registration time in milliseconds since 1970; 0 before registration.
    public var registrationTime: Int64 = 0
    public var kind: Kind = .dynamic
    public var uriSpec: URISpec?
    /// Whether providers return this instance.
    public var isEnabled = true

    /// - `id`: nil generates a new id.
    public init(
        _ name: String, id: String? = nil, address: String? = nil, port: Int32? = nil,
        sslPort: Int32? = nil, payload: JSON? = nil
    ) {
        self.name = name
        self.id = id ?? "\(ProtectionID())"
        self.address = address
        self.port = port
        self.sslPort = sslPort
        self.payload = payload
    }

    /// A template for an instance's address, made of text and variables.
    public struct URISpec: Hashable, Sendable {
        public struct Part: Hashable, Sendable {
            public var value: String
            public var isVariable: Bool

            public init(_ value: String, isVariable: Bool = false) {
                self.value = value
                self.isVariable = isVariable
            }
        }

        public var parts: [Part]

        public init(_ parts: [Part]) {
            self.parts = parts
        }

        /// Text with variables in braces: `{scheme}://{address}:{port}`.
        public init(_ template: String) {
            parts = []
            for (index, piece) in template.split(separator: "{", omittingEmptySubsequences: false)
                .enumerated()
            {
                var text = piece
                if index > 0, let end = piece.firstIndex(of: "}") {
                    parts.append(Part(String(piece[..<end]), isVariable: true))
                    text = piece[end...].dropFirst()
                }
                if !text.isEmpty { parts.append(Part(String(text))) }
            }
        }
    }

    /// The address that ``uriSpec`` describes, or nil if there is no template.
    public var uri: String? {
        uriSpec?.parts.map { part in
            part.isVariable ? variable(part.value) ?? "{\(part.value)}" : part.value
        }.joined()
    }

    private func variable(_ name: String) -> String? {
        switch name {
        case "scheme": sslPort == nil ? "http" : "https"
        case "name": self.name
        case "id": id
        case "address": address
        case "port": port.map { "\($0)" }
        case "ssl-port": sslPort.map { "\($0)" }
        case "registration-time-utc": "\(registrationTime)"
        case "service-type": kind.rawValue.lowercased()
        default: nil
        }
    }
}

// MARK: JSON

extension ServiceInstance {
    /// The JSON, byte for byte as Curator writes it.
    public var json: JSON {
        var members = [
            JSON.Member("name", .string(name)), JSON.Member("id", .string(id)),
            JSON.Member("address", address.map { .string($0) } ?? .null),
            JSON.Member("port", port.map { .number("\($0)") } ?? .null),
            JSON.Member("sslPort", sslPort.map { .number("\($0)") } ?? .null),
            JSON.Member("payload", payload ?? .null),
            JSON.Member("registrationTimeUTC", .number("\(registrationTime)")),
            JSON.Member("serviceType", .string(kind.rawValue)),
            JSON.Member("uriSpec", uriSpec?.json ?? .null),
        ]
        // Omitted by default, because old Curator clients fail on unknown members.
        if !isEnabled { members.append(JSON.Member("enabled", false)) }
        return .object(members)
    }

    /// Only name and id are required. Unknown members are ignored.
    ///
    /// - Throws: `Unreadable`, if a member is missing or invalid.
    public init(_ json: JSON) throws(Unreadable) {
        guard let name = json["name"]?.string else { throw Unreadable("name") }
        guard let id = json["id"]?.string else { throw Unreadable("id") }
        self.init(name, id: id)
        address = json["address"]?.string
        port = json["port"]?.integer()
        sslPort = json["sslPort"]?.integer()
        payload = json["payload"].flatMap { $0 == .null ? nil : $0 }
        registrationTime = json["registrationTimeUTC"]?.integer() ?? 0
        if let kind = json["serviceType"], kind != .null {
            guard let kind = kind.string.flatMap(Kind.init) else { throw Unreadable("serviceType") }
            self.kind = kind
        }
        uriSpec = json["uriSpec"].flatMap(URISpec.init)
        isEnabled = json["enabled"] != false
    }

    /// A member is missing or has the wrong type.
    public struct Unreadable: Error, Hashable, CustomStringConvertible {
        public let member: String

        init(_ member: String) {
            self.member = member
        }

        public var description: String { "\"\(member)\" is missing or invalid" }
    }
}

extension ServiceInstance.URISpec {
    fileprivate var json: JSON {
        let parts = parts.map { part -> JSON in
            ["value": .string(part.value), "variable": .bool(part.isVariable)]
        }
        return ["parts": .array(parts)]
    }

    fileprivate init?(_ json: JSON) {
        guard case .array(let parts)? = json["parts"] else { return nil }
        self.parts = parts.compactMap { part in
            part["value"]?.string.map { Part($0, isVariable: part["variable"] == true) }
        }
    }
}
