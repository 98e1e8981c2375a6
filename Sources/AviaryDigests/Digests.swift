import CDigests

/// The hash functions of ZooKeeper's password authentication.
///
/// The protocol requires them. Do not use them elsewhere: MD5 and SHA-1 are not
/// collision-resistant.
package enum Digests {
    package static func md5(_ message: [UInt8]) -> [UInt8] {
        unsafe digest(of: message, length: 16, aviary_md5)
    }

    package static func sha1(_ message: [UInt8]) -> [UInt8] {
        unsafe digest(of: message, length: 20, aviary_sha1)
    }

    /// - Parameter function: writes `length` bytes.
    private static func digest(
        of message: [UInt8], length: Int,
        _ function: (UnsafePointer<UInt8>?, Int, UnsafeMutablePointer<UInt8>?) -> Void
    ) -> [UInt8] {
        unsafe [UInt8](unsafeUninitializedCapacity: length) { digest, count in
            unsafe function(message, message.count, digest.baseAddress)
            count = length
        }
    }
}
