import AviaryDigests
import AviaryWire
import Foundation
import NIOCore
import TestSupport
import Testing

@testable import AviaryServer

/// SASL between members, against what two members of Apache ZooKeeper 3.9.5 said to each other.
@Suite(.sessions)
struct MemberExchangeTests {
    private static let digestURI = "zookeeper-quorum/zk-quorum-sasl-md5"

    /// The packets in turn, the caller's first.
    private static func recording() throws -> [ByteBuffer] {
        let file = fixture("security/quorum-sasl.txt")
        let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
        return lines.filter { !$0.hasPrefix("#") }.map { line in
            var bytes = ByteBuffer()
            var digits = line.dropFirst(2)
            while let byte = UInt8(digits.prefix(2), radix: 16) {
                bytes.writeInteger(byte)
                digits = digits.dropFirst(2)
            }
            return bytes
        }
    }

    /// A quoted value of a token, such as the nonce.
    private static func value(_ name: String, in packet: ByteBuffer) throws -> String {
        let values = try #require(
            SASLDirectives.read(Array(packet.readableBytesView.dropFirst(16))))
        return String(decoding: try #require(values[name]), as: UTF8.self)
    }

    private static func acceptance(
        isRequired: Bool = true, isElection: Bool = false, password: ByteString = "quorum-secret"
    ) throws -> AcceptedMember {
        let nonce = try value("nonce", in: recording()[1])
        let exchange = DigestMD5(
            passwords: ["member": password], nonce: Array(nonce.utf8), realm: "zk-quorum-sasl-md5",
            digestURI: digestURI)
        return AcceptedMember(exchange, isRequired: isRequired, isElection: isElection)
    }

    private static func bytes(_ packet: AuthenticationPacket?) -> ByteBuffer? {
        packet.map { packet in
            var bytes = ByteBuffer()
            packet.write(to: &bytes)
            return bytes
        }
    }

    private static var initialMessage: ByteBuffer {
        var bytes = ByteBuffer()
        InitialMessage(server: ServerID(1), addresses: ["127.0.0.1:3888"], sendsAll: false).write(
            to: &bytes)
        return bytes
    }

    @Test func `the accepting member's SASL packets match Apache's`() throws {
        let recording = try Self.recording()
        var member = try Self.acceptance()
        for (said, answer) in [(recording[0], recording[1]), (recording[2], recording[3])] {
            var said = said
            let step = try member.take(&said, isEnd: false)
            #expect(Self.bytes(step.answer) == answer)
            #expect(step.isOver == (answer == recording[3]))
            #expect(said.readableBytes == 0)
        }
    }

    @Test func `the connecting member's SASL packets match Apache's`() throws {
        let recording = try Self.recording()
        var member = CallingMember(
            DigestMD5Client(
                user: "member", password: "quorum-secret",
                clientNonce: try Self.value("cnonce", in: recording[2]), digestURI: Self.digestURI,
                namesAuthorization: true))
        #expect(Self.bytes(member.opening) == recording[0])
        var challenge = recording[1]
        #expect(Self.bytes(try member.take(&challenge, isEnd: false).answer) == recording[2])
        var proof = recording[3]
        proof.writeString("what follows")
        #expect(try member.take(&proof, isEnd: false).isOver)
        #expect(proof == ByteBuffer(string: "what follows"))
    }

    @Test func `the initial message and the bytes after the exchange are passed on`() throws {
        let recording = try Self.recording()
        var member = try Self.acceptance(isElection: true)
        var bytes = Self.initialMessage
        bytes.writeImmutableBuffer(recording[0])
        #expect(Self.bytes(try member.take(&bytes, isEnd: false).answer) == recording[1])
        bytes.writeImmutableBuffer(recording[2])
        bytes.writeString("votes")
        #expect(try member.take(&bytes, isEnd: false).isOver)
        #expect(
            bytes == ByteBuffer(bytes: Self.initialMessage.readableBytesView + Array("votes".utf8)))
    }

    @Test func `an unauthenticated peer is accepted unless SASL is required`() throws {
        var plain = Self.initialMessage
        plain.writeInteger(Int32(40))
        var bytes = plain
        var tolerant = try Self.acceptance(isRequired: false, isElection: true)
        #expect(try tolerant.take(&bytes, isEnd: false) == MemberExchangeStep(isOver: true))
        #expect(bytes == plain)
        var strict = try Self.acceptance(isElection: true)
        #expect(throws: MemberRefusal.self) { try strict.take(&bytes, isEnd: false) }
    }

    @Test func `an initial message followed by EOF is accepted unless SASL is required`() throws {
        var bytes = Self.initialMessage
        var tolerant = try Self.acceptance(isRequired: false, isElection: true)
        #expect(try tolerant.take(&bytes, isEnd: false) == MemberExchangeStep())
        #expect(try tolerant.take(&bytes, isEnd: true).isOver)
        #expect(bytes == Self.initialMessage)
        var strict = try Self.acceptance(isElection: true)
        #expect(try strict.take(&bytes, isEnd: true) == MemberExchangeStep())
    }

    @Test func `a wrong password is refused with a failure packet`() throws {
        let recording = try Self.recording()
        var member = try Self.acceptance(password: "other")
        var bytes = recording[0]
        _ = try member.take(&bytes, isEnd: false)
        bytes = recording[2]
        let refusal = #expect(throws: MemberRefusal.self) { try member.take(&bytes, isEnd: false) }
        #expect(refusal?.answer == AuthenticationPacket(.failed))
    }
}
