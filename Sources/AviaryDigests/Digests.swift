import CDigests

/// The digests by which ZooKeeper's clients and servers prove that they know a password.
///
/// They are the protocol's choice, and no advice: MD5 and SHA-1 are broken where collisions matter.
package enum Digests {
    package static func md5(_ message: [UInt8]) -> [UInt8] {
        unsafe digest(of: message, length: 16, aviary_md5)
    }

    package static func sha1(_ message: [UInt8]) -> [UInt8] {
        unsafe digest(of: message, length: 20, aviary_sha1)
    }

    /// - Parameter function: writes as many bytes as `length` says.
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
