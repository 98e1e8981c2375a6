import AviaryCore
import AviaryWire
import Zab

/// The committed transactions in order, and the tree that they produce.
struct History {
    struct Entry {
        let place: Ledger.Place
        let transaction: LogEntry

        var zxid: Zxid { transaction.header.zxid }
    }

    private(set) var entries: [Entry] = []
    private(set) var model: TreeModel
    /// The number of each session's last committed write. Clients put it into their data, so it also
    /// identifies a write whose xid was reused.
    private var written: [SessionID: Int] = [:]
    /// The number of the last write that each session sent on an earlier connection.
    private var settled: [SessionID: Int] = [:]

    init(_ model: TreeModel) {
        self.model = model
    }

    /// The ledger place of the last committed transaction.
    var end: Ledger.Place { entries.last?.place ?? .start }
    var last: Zxid { entries.last?.zxid ?? .zero }

    /// The last committed transaction of earlier epochs.
    func end(before epoch: UInt32) -> Ledger.Place {
        let count = count(upTo: Zxid(epoch: Int64(epoch)))
        return count > 0 ? entries[count - 1].place : .start
    }

    /// - Returns: the invariant that committing the transaction violates, if any, and why.
    mutating func commit(_ transaction: LogEntry, at place: Ledger.Place) -> TreeModel.Objection? {
        entries.append(Entry(place: place, transaction: transaction))
        return model.apply(transaction) ?? checkOrder(of: transaction)
    }

    func lastWrite(of session: SessionID) -> Int { written[session] ?? 0 }

    mutating func settle(upTo number: Int, of session: SessionID) { settled[session] = number }

    private mutating func checkOrder(of entry: LogEntry) -> TreeModel.Objection? {
        let (session, zxid) = (entry.header.session, entry.header.zxid)
        guard model.hasNumberedWrites, let number = Self.number(in: entry.txn) else { return nil }
        if let last = written.updateValue(number, forKey: session), number <= last {
            return (
                .writtenOnce,
                "\(zxid) is write \(number) of session \(session), after write \(last)"
            )
        }
        guard number <= settled[session] ?? 0 else { return nil }
        return (
            .settledOnReconnect,
            "\(zxid) is write \(number) of session \(session), which was drained or has reconnected since"
        )
    }

    /// Parses `SimulatedClient.data`.
    private static func number(in txn: Txn) -> Int? {
        let data: [UInt8]?
        switch txn {
        case .create(let create): data = create.data
        case .setData(let path, let value, _) where !ReservedPath.covers(path): data = value
        case .multi(let parts): return parts.lazy.compactMap { number(in: $0.txn) }.first
        default: return nil
        }
        let digits = (data ?? []).drop { $0 != UInt8(ascii: "-") }.dropFirst().prefix {
            $0 != UInt8(ascii: ".")
        }
        return Int(String(decoding: digits, as: UTF8.self))
    }

    /// The committed transaction of a zxid.
    subscript(zxid: Zxid) -> LogEntry? { entry(of: zxid)?.transaction }

    func place(of zxid: Zxid) -> Ledger.Place? { entry(of: zxid)?.place }

    private func entry(of zxid: Zxid) -> Entry? {
        let count = count(upTo: zxid)
        guard count > 0, entries[count - 1].zxid == zxid else { return nil }
        return entries[count - 1]
    }

    /// The number of transactions up to and including a zxid.
    private func count(upTo zxid: Zxid) -> Int {
        entries.partitioningIndex { $0.zxid > zxid }
    }
}
