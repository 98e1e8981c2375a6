import AviaryCore
package import AviaryDigests
import AviaryStorage
import NIOCore
import Zab

/// The field that a key sets, and the values it accepts.
package enum Setting: Sendable {
    package typealias Field<Value> = any WritableKeyPath<ServerConfiguration, Value> & Sendable

    case integer(NumberField, in: ClosedRange<Int>, of: String)
    /// A number that is raised, with a warning, if it is too low.
    case raisedInteger(NumberField, atLeast: Int, of: String)
    /// Hours, or a number with a unit. Stored in milliseconds; negative values become 0.
    case interval(Field<Int64>)
    case fraction(Field<Double>)
    case boolean(Field<Bool>)
    /// A flag that, if it is not set, behaves like neither of its values.
    case optionalBoolean(Field<Bool?>)
    /// ZooKeeper parses some flags as `yes` and `no`, and treats `true` as no.
    case yesOrNo(Field<Bool>)
    /// Turns a protection off. As in ZooKeeper, only the exact spelling `yes` does.
    case exactYes(Field<Bool>)
    case text(Field<String>)
    case optionalText(Field<String?>)
    /// A secret, which may be empty.
    case secret(Field<Secret<String>?>)
    case directory(Field<String>)
    /// One of a fixed set of words, ignoring case.
    case oneOf(Field<String>, [String])
    case whitelist
    case digestAlgorithm
    case snapshotCompression
    /// A negative value turns the feature off, and a value above 1 selects the default.
    case snapshotSizeFactor
    case peerType
    case leaderPriority
    /// 0, or at least `ServerSettings.minimumMemoryLimitBytes`.
    case memoryLimit

    static let natural = 0...Int(Int32.max)
    static let positive = 1...Int(Int32.max)
    /// Also allows -1, meaning "not set" or "no limit".
    static let naturalOrMinusOne = -1...Int(Int32.max)
    static let port = 0...65_535
    static let portOrMinusOne = -1...65_535
    /// The range of `tickTime`, limited so that the default `maxSessionTimeout` fits in the
    /// protocol's 32-bit timeout.
    static let tickTime = 1...Int(Int32.max) / ServerConfiguration.maxTicks

    /// A setting in milliseconds whose default depends on other keys.
    static func optionalMilliseconds(_ field: Field<Int64?>) -> Setting {
        .integer(
            NumberField(
                get: { Int($0[keyPath: field] ?? 0) }, set: { $0[keyPath: field] = Int64($1) }),
            in: natural, of: "milliseconds")
    }

    /// A port that need not be set.
    static func optionalPort(_ field: Field<Int?>) -> Setting {
        .integer(
            NumberField(get: { $0[keyPath: field] ?? 0 }, set: { $0[keyPath: field] = $1 }),
            in: port,
            of: "a port")
    }

    static func number<Value: FixedWidthInteger & Sendable>(
        _ field: Field<Value>,
        in range: ClosedRange<Int> = natural, of unit: String
    ) -> Setting {
        .integer(NumberField(field), in: range, of: unit)
    }

    /// A limit for which values below 1 mean unlimited.
    static func limit<Value: FixedWidthInteger & Sendable>(
        _ field: Field<Value>, unit: Value = 1,
        of name: String
    ) -> Setting {
        let range = Int(Int32.min)...Int(Int32.max)
        return .integer(NumberField(field, unit: unit, atLeast: 0), in: range, of: name)
    }

    static func raisedNumber<Value: FixedWidthInteger & Sendable>(
        _ field: Field<Value>, atLeast least: Int,
        of unit: String
    ) -> Setting {
        .raisedInteger(NumberField(field), atLeast: least, of: unit)
    }

    /// The number's unit, for the manual.
    package var unit: String? {
        switch self {
        case .integer(_, _, "a port"): nil
        case .integer(_, _, let unit), .raisedInteger(_, _, let unit): unit
        case .memoryLimit: "bytes"
        case .interval: "hours, or with `ms`, `s`, `m`, `h` or `d`"
        default: nil
        }
    }

    /// The value as it would be written in a file; empty if it is not set.
    func text(in configuration: ServerConfiguration) -> String {
        switch self {
        case .integer(let field, _, _), .raisedInteger(let field, _, _):
            "\(field.get(configuration))"
        case .interval(let field): IntervalText.text(milliseconds: configuration[keyPath: field])
        case .fraction(let field): "\(configuration[keyPath: field])"
        case .boolean(let field): "\(configuration[keyPath: field])"
        case .optionalBoolean(let field): configuration[keyPath: field]?.description ?? ""
        case .yesOrNo(let field), .exactYes(let field): configuration[keyPath: field] ? "yes" : "no"
        case .text(let field), .directory(let field), .oneOf(let field, _):
            configuration[keyPath: field]
        case .optionalText(let field): configuration[keyPath: field] ?? ""
        case .secret(let field): configuration[keyPath: field]?.description ?? ""
        case .whitelist: configuration.fourLetterWords.text
        case .digestAlgorithm: configuration.security.digestAlgorithm.rawValue
        case .snapshotCompression: configuration.snapshotCompression.rawValue
        case .snapshotSizeFactor: "\(configuration.snapshotSizeFactor)"
        case .memoryLimit: "\(configuration.core.memoryLimitBytes)"
        case .leaderPriority: configuration.quorum.priorities.description
        case .peerType: configuration.peerType?.rawValue ?? ""
        }
    }
}

/// Accessors for an integer field of any type and unit.
package struct NumberField: Sendable {
    let get: @Sendable (ServerConfiguration) -> Int
    let set: @Sendable (inout ServerConfiguration, Int) -> Void

    init(
        get: @escaping @Sendable (ServerConfiguration) -> Int,
        set: @escaping @Sendable (inout ServerConfiguration, Int) -> Void
    ) {
        self.get = get
        self.set = set
    }

    /// - Parameters:
    ///   - unit: the multiplier from the file's unit to the field's.
    ///   - least: lower values are clamped to this.
    init<Value: FixedWidthInteger & Sendable>(
        _ field: Setting.Field<Value>, unit: Value = 1,
        atLeast least: Int = .min
    ) {
        get = { Int(clamping: $0[keyPath: field] / unit) }
        set = { $0[keyPath: field] = Value(clamping: max($1, least)) * unit }
    }

    init(milliseconds field: Setting.Field<TimeAmount>) {
        get = { Int(clamping: $0[keyPath: field].nanoseconds / 1_000_000) }
        set = { $0[keyPath: field] = .milliseconds(Int64($1)) }
    }
}
