import AviaryWire

@testable import AviaryCore

/// A `MemoryGovernor` with a limit of 1,600,000 bytes, whose thresholds are round numbers: memory is short
/// from 1,400,000, full from 1,500,000, and exhausted from 1,525,000. A step is 6,250.
final class GovernorHarness {
    private(set) var governor = MemoryGovernor()
    private(set) var urgentTrimCount = 0
    var now = Now(monotonicMilliseconds: 0, wallMilliseconds: 0)

    /// - Parameters:
    ///   - watchBytes: the watches of each open connection. Their sessions are numbered from 1.
    ///   - ownBytes: what each of them takes otherwise.
    ///   - trimmedBytes: the process after a trim, if that changes it.
    @discardableResult
    func review(
        _ use: MemoryUse, watchBytes: [Int] = [], ownBytes: Int = 0, leavingBytes: Int = 0,
        trimmedBytes: Int? = nil
    ) -> (limits: MeasuredLimits, remedies: MemoryRemedies) {
        let open = watchBytes.enumerated().map { index, bytes in
            MemoryHolders.Holder(
                slot: UInt32(index), session: SessionID(Int64(index + 1)),
                timeoutMilliseconds: 10_000, watchBytes: bytes, ownBytes: ownBytes)
        }
        return governor.review(use, limitBytes: 1_600_000, at: now) {
            MemoryHolders(open: open, leavingBytes: leavingBytes)
        } trim: {
            urgentTrimCount += 1
            return trimmedBytes
        }
    }

    /// - Parameter session: 0 for a new one.
    func refusal(of session: Int64, clientBytes: Int) -> ConnectionEnd? {
        governor.refusal(
            of: SessionID(session), isAlive: session != 0, clientBytes: clientBytes, growthBytes: 0)
    }
}
