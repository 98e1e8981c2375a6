import AviarySockets
import Dispatch
import NIOCore
import NIOPosix
import Synchronization
import TestSupport
import Testing

@testable import AviaryServer

@Suite(.sessions)
struct AddressBookTests {
    enum Trouble: CaseIterable {
        case none, slow, noAnswer, deleted
    }

    /// The name has moved from 192.0.2.1 to 192.0.2.2 since the first look-up. Nothing connects to either.
    @Test(arguments: Trouble.allCases)
    func `the last known address stands in for a look-up that gets no answer`(trouble: Trouble)
        async throws
    {
        let addresses = try ["192.0.2.1", "192.0.2.2"].map {
            try SocketAddress(ipAddress: $0, port: 0)
        }
        let count = Atomic(0)
        let gate = DispatchSemaphore(value: 0)
        defer { gate.signal() }
        let resolve: @Sendable (String) -> AddressBook.Answer = { _ in
            if count.add(1, ordering: .relaxed).oldValue == 0 { return .success([addresses[0]]) }
            if trouble == .slow { gate.wait() }
            return [.none, .slow].contains(trouble)
                ? .success([addresses[1]])
                : .failure(UnknownHost(description: "", isTemporary: trouble == .noAnswer))
        }
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let book = try await loop.submit {
            NIOLoopBound(
                AddressBook(on: loop, logger: LogRecorder().logger, resolve: resolve),
                eventLoop: loop)
        }.get()
        let ask = {
            try await loop.flatSubmit {
                let answer = loop.makePromise(of: [SocketAddress]?.self)
                book.value.addresses(of: "member") { answer.succeed(try? $0.get()) }
                return answer.futureResult
            }.get()
        }
        #expect(try await ask() == [addresses[0]])
        let expected = trouble == .deleted ? nil : [addresses[trouble == .none ? 1 : 0]]
        // On a busy machine, even a prompt look-up may come too late for the first dial.
        var found = try await ask()
        for _ in 0..<100 where found != expected { found = try await ask() }
        #expect(found == expected)
        try await loop.submit { book.value.stop() }.get()
    }
}
