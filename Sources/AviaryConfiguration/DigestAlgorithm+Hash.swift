import AviaryDigests
import AviaryTLS

extension DigestAlgorithm {
    package func hash(_ bytes: [UInt8]) -> [UInt8] {
        switch self {
        case .md5: Digests.md5(bytes)
        case .sha1: Digests.sha1(bytes)
        case .sha256: HashFunction.sha256.hash(bytes)
        case .sha384: HashFunction.sha384.hash(bytes)
        case .sha512: HashFunction.sha512.hash(bytes)
        case .sha3With256: Digests.sha3(bytes, bits: 256)
        case .sha3With384: Digests.sha3(bytes, bits: 384)
        case .sha3With512: Digests.sha3(bytes, bits: 512)
        }
    }
}
