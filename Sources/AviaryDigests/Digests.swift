import CDigests

/// The hash functions of ZooKeeper's password authentication.
///
/// The protocol requires them. Do not use MD5 and SHA-1 elsewhere: they are not collision-resistant.
/// SHA-2 comes from BoringSSL, which has no public SHA-3.
package enum Digests {
    package static func md5(_ message: [UInt8]) -> [UInt8] {
        unsafe digest(of: message, length: 16, aviary_md5)
    }

    package static func sha1(_ message: [UInt8]) -> [UInt8] {
        unsafe digest(of: message, length: 20, aviary_sha1)
    }

    /// - Parameter bits: the digest's size: 256, 384 or 512.
    package static func sha3(_ message: [UInt8], bits: Int) -> [UInt8] {
        precondition([256, 384, 512].contains(bits))
        let length = bits / 8
        return unsafe digest(of: message, length: length) { unsafe aviary_sha3($0, $1, $2, length) }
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
