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

    /// From RFC 1321, FIPS 180-4 and FIPS 202, and from OpenSSL by way of Python's hashlib.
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
        Known(
            DigestAlgorithm.sha3With256.hash,
            abc: "3a985da74fe225b2045c172d6bd390bd855f086e3e9d525b46bfe24511431532",
            lengths: "dabd5ac39c87c1b00c4e69fda62098b8ab8cbe822a59392a3c8c70a4f147cde0"),
        Known(
            DigestAlgorithm.sha3With384.hash,
            abc: "ec01498288516fc926459f58e2c6ad8df9b473cb0fc08c2596da7cf0e49be4b2"
                + "98d88cea927ac7f539f1edf228376d25",
            lengths: "98de9b808696745753b73a5b11890cc386f4a9633414397742df93ba12694aee"
                + "1d7a44c05c7712f2d85f2e190b349c8b"),
        Known(
            DigestAlgorithm.sha3With512.hash,
            abc: "b751850b1a57168a5693cd924b6b096e08f621827444f70d884f5d0240d2712e"
                + "10e116e9192af3c91a7ec57647e3934057340b4cf408d5a56592f8274eec53f0",
            lengths: "0493bb1ed8a67423b47070272de6694f08760209bb73a028830c7546427a7346"
                + "5bfd9ffab0eeb9e34ace03bf29ef4584dd137fdd2e6cd64aae3a56d203cef640"),
    ]

    @Test(arguments: known.indices)
    func `every digest matches its standard test vector`(index: Int) {
        let known = Self.known[index]
        #expect(Hexadecimal.encode(known.hash(Array("abc".utf8))).description == known.abc)
    }

    /// NIST's examples for FIPS 202, whose message is longer than a block.
    @Test(
        arguments: [
            (256, "79f38adec5c20307a98ef76e8324afbfd46cfd81b22e3973c65fa1bd9de31787"),
            (
                384,
                "1881de2ca7e41ef95dc4732b8f5f002b189cc1e42b74168ed1732649ce1dbcdd"
                    + "76197a31fd55ee989f2d7050dd473e8f"
            ),
            (
                512,
                "e76dfad22084a8b1467fcf2ffa58361bec7628edf5f3fdc0e4805dc48caeeca8"
                    + "1b7c13c30adf52a3659584739a2df46be589c51ca1a4a8416df6545a1ce8ba00"
            ),
        ])
    func `SHA-3 matches its test vector of 1600 bits`(bits: Int, expected: String) {
        let digest = Digests.sha3([UInt8](repeating: 0xA3, count: 200), bits: bits)
        #expect(Hexadecimal.encode(digest).description == expected)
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
