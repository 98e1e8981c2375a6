import AviaryConfiguration
import AviaryDigests
import AviaryWire
import TestSupport
import Testing

@Suite(.unit)
struct DigestsTests {
    struct Known: Sendable {
        let hash: @Sendable ([UInt8]) -> [UInt8]
        let abc: String
        let lengths: String

        init(_ hash: @escaping @Sendable ([UInt8]) -> [UInt8], abc: String, lengths: String) {
            self.hash = hash
            self.abc = abc
            self.lengths = lengths
        }
    }

    /// From RFC 1321 and FIPS 180-4, and from OpenSSL by way of Python's hashlib.
    static let known = [
        Known(
            Digests.md5,
            abc: "900150983cd24fb0d6963f7d28e17f72",
            lengths: "07078cab541bc45f0a66e2c0213a32f4"),
        Known(
            Digests.sha1,
            abc: "a9993e364706816aba3e25717850c26c9cd0d89d",
            lengths: "dfc942b5ddc5fe6421ccada9be50fa42e873926c"),
        Known(
            DigestAlgorithm.sha256.hash,
            abc: "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
            lengths: "d5238871a46ac4a1a75ac3fb19d645b0b3b9e5f35f5f720e2b240d605c6b694e"),
        Known(
            DigestAlgorithm.sha384.hash,
            abc: "cb00753f45a35e8bb5a03d699ac65007272c32ab0eded1631a8b605a43ff5bed"
                + "8086072ba1e7cc2358baeca134c825a7",
            lengths: "e3a73ee7e40ce4f9bb660f1ec279e2e3145ce11a3d066daaf5ba43639ef37a5e"
                + "105d92e2090d8f782a96ca4c97457b29"),
        Known(
            DigestAlgorithm.sha512.hash,
            abc: "ddaf35a193617abacc417349ae20413112e6fa4e89a97ea20a9eeee64b55d39a"
                + "2192992a274fc1a836ba3c23a3feebbd454d4423643ce80e2a9ac94fa54ca49f",
            lengths: "30d6c78a55e1f152f00703601a37b39b96c6c8fa2b3e66fb9c8182466b108d39"
                + "d5dd84827c69cadb4376853da7ec31ea83a0a7a0e5a713bac426e0f0ceea8424"),
    ]

    @Test(arguments: known.indices)
    func `every digest matches its standard test vector`(index: Int) {
        let known = Self.known[index]
        #expect(Hexadecimal.encode(known.hash(Array("abc".utf8))).description == known.abc)
    }

    /// Around each border of a block: the digest of the digests of 300 messages, each a byte longer.
    @Test(arguments: known.indices)
    func `messages of every length are padded right`(index: Int) {
        let known = Self.known[index]
        let digests = (0..<300).flatMap { length in
            known.hash((0..<length).map { UInt8(truncatingIfNeeded: $0 * 7 + length) })
        }
        #expect(Hexadecimal.encode(known.hash(digests)).description == known.lengths)
    }
}
