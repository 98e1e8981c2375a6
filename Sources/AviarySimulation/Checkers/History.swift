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
        return model.apply(transaction)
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
        var low = 0
        var high = entries.count
        while low < high {
            let middle = (low + high) / 2
            if entries[middle].zxid <= zxid { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
