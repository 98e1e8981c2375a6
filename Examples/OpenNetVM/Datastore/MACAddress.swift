/// A host's address on the network, written as `0a:1b:2c:3d:4e:5f`.
public struct MACAddress: Hashable, Sendable, LosslessStringConvertible {
    package let bytes: [UInt8]

    /// Also reads capitals, and bytes of one digit. Nil if it is no address.
    public init?(_ text: String) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        bytes = parts.compactMap { UInt8($0, radix: 16) }
        if parts.count != 6 || bytes.count != 6 { return nil }
    }

    package init(bytes: ArraySlice<UInt8>) { self.bytes = Array(bytes) }

    /// One of those that anybody may use on a network of their own.
    public init(local number: UInt8) { bytes = [2, 0, 0, 0, 0, number] }

    public var description: String {
        bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined(separator: ":")
    }
}
