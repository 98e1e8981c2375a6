/// An object that an ``ObjectStore`` can hold. Do not reuse the id of a deleted object.
public protocol StoredObject: Codable, Identifiable, Sendable
where ID: LosslessStringConvertible & Sendable {
    /// The name of the parent node of all objects of this type. Other clients depend on it, so do
    /// not change it.
    static var typeName: String { get }
}

extension StoredObject {
    public static var typeName: String { "\(Self.self)" }
}

/// The reason why an ``ObjectStore`` refuses a change.
public enum ObjectStoreError: Error, Hashable {
    /// The object does not exist.
    case missing(type: String, id: String)
    case exists(type: String, id: String)
    /// Another object still refers to the object to be deleted.
    case inUse(type: String, id: String)
    /// The object belongs to another object, which must release it first.
    case taken(type: String, id: String)
    /// Other clients changed the same objects during every attempt.
    case conflict
}

/// A property that refers to other objects: an optional id, or a list of ids.
public protocol References {
    /// The ids, as text.
    var referenced: [String] { get }
    /// Adds an id. Returns false if the property already refers to another object and can hold only
    /// one, or if the id is invalid.
    mutating func add(_ id: String) -> Bool
    mutating func remove(_ id: String)
}

extension Optional: References where Wrapped: LosslessStringConvertible {
    public var referenced: [String] { map { [$0.description] } ?? [] }

    public mutating func add(_ id: String) -> Bool {
        if let self { return self.description == id }
        self = Wrapped(id)
        return self != nil
    }

    public mutating func remove(_ id: String) {
        if self?.description == id { self = nil }
    }
}

extension Array: References where Element: LosslessStringConvertible {
    public var referenced: [String] { map(\.description) }

    public mutating func add(_ id: String) -> Bool {
        if referenced.contains(id) { return true }
        guard let element = Element(id) else { return false }
        append(element)
        return true
    }

    public mutating func remove(_ id: String) {
        removeAll { $0.description == id }
    }
}
