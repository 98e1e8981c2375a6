import AviaryClient
import AviaryRecipes
import AviaryTesting
import Daemons
import Foundation
import NIOCore
import Programs
import Shared
import Testing

@testable import NameServer

struct NameServerTests {
    private static let dig = "/usr/bin/dig"

    @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: dig), "dig is not installed"))
    func `dig resolves only running hosts`() async throws {
        try await withServer { server, zk in
            let port = Newest(0)
            try await first(
                {
                    try await Zone.withZone(zk) { zone in
                        try await serve(zone, on: .loopback) { port.value = $0 }
                    }
                },
                {
                    try await eventually("it listens") { port.value > 0 }
                    try await ask(zk, server, port.value)
                })
        }
    }

    private func ask(_ zk: ZooKeeper, _ server: TestingServer, _ port: Int) async throws {
        let dig = { (question: [String]) in
            let common = ["@127.0.0.1", "-p", "\(port)", "+tries=3", "+time=5"]
            return try await Program.run(Self.dig, common + question).output
        }
        let hosts = [["www.example.test", "10.0.0.7"], ["mail.example.test", "10.0.0.8"]]
        try await Program.withPrograms(
            "NameServer", hosts.map { ["--server", server.connectString] + $0 }
        ) { hosts in
            for (name, address) in [
                ("WWW.example.test", "10.0.0.7"), ("mail.example.test", "10.0.0.8"),
            ] {
                try await eventually("\(name) has its address") {
                    try await dig(["+short", name]) == address + "\n"
                }
            }
            hosts[0].kill()
            try await eventually("the name has gone with its host") {
                try await dig(["www.example.test"]).contains("status: NXDOMAIN")
            }
            #expect(try await dig(["+short", "mail.example.test"]) == "10.0.0.8\n")
        }
        // A name with names below it and no records of its own.
        let parent = try await dig(["example.test"])
        #expect(parent.contains("status: NOERROR") && parent.contains("ANSWER: 0"))

        try await zk.create("/dns/test/example/text", "TXT hello\nA 10.0.0.9\nA 10.0.0.10")
        try await eventually("records are told apart") {
            try await dig(["+short", "text.example.test", "TXT"]) == "\"hello\"\n"
        }
        let addresses = try await dig(["+short", "text.example.test"])
        #expect(addresses == "10.0.0.9\n10.0.0.10\n")
    }

    // MARK: datagrams of strangers

    private func datagram(_ name: [UInt8], flags: UInt16 = 0x0100, questions: UInt16 = 1)
        -> ByteBuffer
    {
        var bytes = ByteBuffer()
        bytes.writeMultipleIntegers(7 as UInt16, flags, questions)
        bytes.writeBytes([0, 0, 0, 0, 0, 0])
        bytes.writeBytes(name)
        bytes.writeMultipleIntegers(1 as UInt16, 1 as UInt16)
        return bytes
    }

    private func code(_ datagram: ByteBuffer) -> DNSRequest.Code? {
        switch DNSRequest(datagram) {
        case .question: .done
        case .refused(_, let code): code
        case nil: nil
        }
    }

    @Test func `a truncated, malformed or non-query datagram is refused or ignored`() {
        let name = [3] + Array("www".utf8) + [4] + Array("test".utf8) + [0]
        let whole = datagram(name)
        #expect(code(whole) == .done)
        for length in 0..<whole.readableBytes {
            let part = whole.getSlice(at: 0, length: length) ?? ByteBuffer()
            #expect(code(part) == (length < 12 ? nil : .formatError))
        }
        #expect(code(datagram(name, flags: 0x8000)) == nil)
        #expect(code(datagram(name, flags: 0x2800)) == .notImplemented)
        #expect(code(datagram(name, questions: 0)) == .formatError)
        #expect(code(datagram(name, questions: 65_535)) == .formatError)
        // A name that points to itself, a label that is too long, and a name that is.
        #expect(code(datagram([0xc0, 12])) == .formatError)
        #expect(code(datagram([64] + Array(repeating: 0x61, count: 64) + [0])) == .formatError)
        let long = (0..<127).flatMap { _ in [1, 0x61] as [UInt8] }
        #expect(code(datagram(long + [0])) == .done)
        #expect(code(datagram(long + [1, 0x61, 0])) == .formatError)
    }

    @Test func `no name escapes the zone, and random datagrams cause no crash`() async throws {
        for label in ["..", "a/b", "", ".", "a\0", "ä"] {
            #expect(Zone.path(of: ["www", label]) == nil)
        }
        #expect(Zone.path(of: ["WWW", "Example"]) == "/dns/example/www")

        var random = SystemRandomNumberGenerator()
        for _ in 0..<2_000 {
            let length = Int.random(in: 0..<40, using: &random)
            var bytes = datagram((0..<length).map { _ in .random(in: 0...70, using: &random) })
            bytes.setInteger(UInt8.random(in: 0 ... .max, using: &random), at: .random(in: 0..<16))
            _ = code(bytes)
        }
    }

    @Test func `a long reply is cut to 512 bytes and flagged as truncated`() throws {
        guard case .question(let question)? = DNSRequest(datagram([1, 0x61, 0])) else {
            Issue.record("it is a question")
            return
        }
        var reply = DNSReply(id: 7, code: .done)
        reply.question = question
        reply.records = (0..<100).compactMap { DNSRecord("A 10.0.0.\($0)") }
        let bytes = reply.bytes
        #expect(bytes.readableBytes <= 512 && bytes.readableBytes > 480)
        #expect(bytes.getInteger(at: 2, as: UInt16.self) == 0x8700)
        for line in ["A 1.2.3", "A 1.2.3.4.5", "A 1.2.3.256", "A", "MX a", "A 1..2.3"] {
            #expect(DNSRecord(line[...]) == nil)
        }
    }
}
