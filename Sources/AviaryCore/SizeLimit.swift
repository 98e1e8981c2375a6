/// The size at which a reply or a write is reported as large. docs/alerts.yml has the same values.
package enum SizeLimit {
    /// The default of `jute.maxbuffer`. Java clients reject longer replies, and servers reject longer
    /// requests.
    package static var defaultBytes: Int { 1_048_575 }

    /// Whether `byteCount` exceeds 80% of `limit`, or of the default if that is higher.
    package static func isNear(_ byteCount: Double, limit: Double) -> Bool {
        byteCount > 0.8 * max(limit, Double(defaultBytes))
    }
}

extension ServerSettings {
    func isLarge(byteCount: Int) -> Bool {
        SizeLimit.isNear(Double(byteCount), limit: Double(maximumFrameLength))
    }
}
