@testable import AviaryCore

/// A server's size, the traits of its heap and kernel, and the clients that load it.
struct MemoryMix {
    /// What a client does. Rates are in bytes a second.
    enum Habit {
        case idle
        /// Opens a session every second, and leaves at once.
        case visiting
        /// Asks for the large value this many times at once. At a rate of 0 it is frozen.
        case reading(count: Int, rate: Int)
        /// Sets the large value twice.
        case uploading(rate: Int)
        /// Sets watches that take this much, and sets them again on each connection.
        case watching(bytes: Int)
        /// The same with ever more watches. Once it has been kept out for 2 s, it starts afresh.
        case leaking(rate: Int)
        /// Creates nodes.
        case filling(rate: Int)
        /// Sets the values of the initial tree, one after the other.
        case overwriting(rate: Int)
    }

    /// Clients with the same habit. Each returns within a second if it is closed or refused.
    struct Crowd {
        var habit: Habit
        var count = 1
        var arrivalMilliseconds = 0
        /// When its habit begins.
        var startMilliseconds = 0
        var isEncrypted = false
        var roundTripMicroseconds = 50
        /// Whether the clients bring sessions, like those of a member that has stopped.
        var isReturning = false
    }

    var limitBytes: Int
    /// The buffers of the kernel and the driver are this many times smaller than real ones. So a seed
    /// that moves few bytes stands for a server of this many times its limit.
    var scale = 1
    var treeBytes: Int
    var largeValueBytes: Int
    var loadMilliseconds = 12_000
    var heap: ModelledHeap
    /// The maximum of `tcp_rmem`.
    var maximumReceiveBytes: Int
    /// The socket events that pass while a measurement or a trim waits for its thread.
    var lag = 1
    /// Whether the log is synced only once a tick.
    var hasSlowDisk = false
    /// Who reads old versions of the tree, again and again.
    var treeReaders: [OldTree.Reader] = []
    var crowds: [Crowd] = []
}

extension MemoryMix {
    /// A quarter of a server of 40 or 48 MiB, with up to five crowds beside one visitor.
    init(_ random: inout SeededRandom) {
        let limit = (10 + 2 * random.below(2)) << 20
        func share(_ percent: ClosedRange<Int>) -> Int { limit / 100 * random.within(percent) }

        let treeBytes = share(1...18)
        let programBytes = share(12...45)
        self.init(
            limitBytes: limit, scale: 4, treeBytes: treeBytes, largeValueBytes: limit / 100,
            heap: ModelledHeap(programBytes: programBytes, limitBytes: limit, &random),
            maximumReceiveBytes: (128 << 10) << random.below(4), lag: random.below(3),
            hasSlowDisk: random.below(4) == 0)

        crowds = [Crowd(habit: .visiting)]
        if random.below(4) == 0 {
            treeReaders = [[.snapshot], [.export], [.snapshot, .export]][random.below(3)]
            crowds.append(Crowd(habit: .overwriting(rate: share(2...8))))
        }
        if random.below(2) == 0 { crowds.append(Crowd(habit: .watching(bytes: share(5...35)))) }
        for _ in 0...random.below(3) { crowds.append(Self.crowd(limitBytes: limit, &random)) }
    }

    private static func crowd(limitBytes: Int, _ random: inout SeededRandom) -> Crowd {
        func share(_ percent: ClosedRange<Int>) -> Int { limitBytes / 100 * random.within(percent) }

        var crowd = Crowd(habit: .idle)
        crowd.arrivalMilliseconds = random.below(3000)
        crowd.startMilliseconds = crowd.arrivalMilliseconds + random.below(3000)
        crowd.isEncrypted = random.below(2) == 0
        crowd.isReturning = random.below(3) == 0
        crowd.roundTripMicroseconds = [50, 5000, 80_000][random.below(3)]

        // Each count is the memory that the crowd would like, divided by the rough cost of one client.
        switch random.below(9) {
        case 0:
            crowd.count =
                crowd.isEncrypted ? share(10...70) / (36 << 10) : share(10...60) / (12 << 10)
        case 1:
            // Connections that grow after they were admitted.
            crowd.habit = .reading(count: 1, rate: limitBytes)
            crowd.isEncrypted = true
            crowd.count = share(10...50) / (36 << 10)
        case 2:
            let rate = random.below(2) * random.within(10_000...40_000)
            crowd.habit = .reading(count: 4, rate: rate)
            crowd.count = share(10...60) / (200 << 10)
        case 3, 4:
            crowd.habit = .uploading(rate: random.within(8000...30_000))
            crowd.count = share(10...70) / (110 << 10)
        case 5:
            crowd.count = random.within(2...8)
            crowd.habit = .watching(bytes: share(10...60) / crowd.count)
        case 6, 7: crowd.habit = .leaking(rate: share(5...20))
        default: crowd.habit = .filling(rate: share(2...5))
        }
        return crowd
    }
}

extension SeededRandom {
    mutating func within(_ range: ClosedRange<Int>) -> Int {
        range.lowerBound + below(range.upperBound - range.lowerBound + 1)
    }
}
