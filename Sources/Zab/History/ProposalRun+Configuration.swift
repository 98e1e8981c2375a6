import AviaryWire
import NIOCore

extension ProposalRun {
    /// The new configuration of a reconfig; nil for any other run.
    var configuration: EnsembleConfiguration? {
        guard let entry = reconfiguration?.bytes else { return nil }
        var reader = JuteReader(entry.readableBytesSpan)
        guard (try? TxnHeader(from: &reader)) != nil,
            case .setData(_, let data?, _)? = try? Txn(type: .reconfig, from: &reader)
        else { return nil }
        return try? EnsembleConfiguration(received: ByteString(data))
    }
}
