import AviaryDigests
import Crypto
import FoundationEssentials

extension DigestAlgorithm {
    package func hash(_ bytes: [UInt8]) -> [UInt8] {
        switch self {
        case .md5: Digests.md5(bytes)
        case .sha1: Digests.sha1(bytes)
        case .sha256: Array(SHA256.hash(data: bytes))
        case .sha384: Array(SHA384.hash(data: bytes))
        case .sha512: Array(SHA512.hash(data: bytes))
        case .sha3With256: Array(SHA3_256.hash(data: bytes))
        case .sha3With384: Array(SHA3_384.hash(data: bytes))
        case .sha3With512: Array(SHA3_512.hash(data: bytes))
        }
    }
}
