import AviaryWire
import NIOCore
import TestSupport
import Testing

@testable import AviarySimulation
@testable import AviaryStorage

@Suite(.unit)
struct LogBatchTests {
    private static let large = LogBatch.sharedByteCount

    @Test(arguments: [[large], [large, large + 1], [40, large, large - 1, 3 * large, 50]])
    func `a log has the same bytes whether its payloads were shared or copied`(sizes: [Int]) throws
    {
        func files(appending append: (inout TransactionLog<SimulatedFiles>, Proposal) -> Void)
            throws
            -> [[UInt8]]
        {
            let disk = SimulatedDisk()
            var log = TransactionLog(
                files: SimulatedFiles(disk: disk), preallocateBytes: 0, sizeLimitBytes: 0,
                lastZxid: .zero)
            for _ in 0..<2 {
                for size in sizes {
                    let bytes = ByteBuffer(bytes: (0..<size).map { UInt8($0 % 251) })
                    append(&log, Proposal(zxid: log.lastZxid.next, bytes: bytes))
                }
                let pending = log.pendingByteCount
                #expect(pending == sizes.reduce(0) { $0 + $1 + LogFormat.frameByteCount })
                try log.flush()
            }
            return disk.cachedImage.files.map(\.bytes)
        }

        let shared = try files { $0.append(ProposalRun($1)) }
        let copied = try files { $0.append(zxid: $1.zxid, payload: $1.bytes.readableBytesSpan) }
        #expect(shared == copied)
        #expect(shared.first?.count ?? 0 > 2 * Self.large)
    }
}
