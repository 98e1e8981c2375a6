import AviaryFuzzing
import Foundation
import TestSupport
import Testing

/// What the fuzzer has found worth keeping. `Scripts/fuzz` looks further.
@Suite(.unit, .serialized)
struct CorpusTests {
    @Test(arguments: FuzzTarget.allCases)
    func `no corpus input violates an invariant`(target: FuzzTarget) async throws {
        try await target.prepare()
        let corpus = try Corpus(target)
        #expect(!corpus.inputs.isEmpty)
        for input in corpus.inputs { try corpus.run(input) }
        corpus.forgetLast()
    }

    @Test func `a frame list round-trips its bytes, including a partial last frame`() {
        let bytes: [UInt8] = [0, 0, 0, 1, 7, 0, 0, 0, 0, 0, 0, 0, 9, 1, 2]
        let list = FrameList(bytes)
        #expect(list.frames == [[7], []])
        #expect(list.bytes == bytes)
    }
}

@Suite(.seeded, .serialized)
struct CorpusMutationTests {
    private static let mutationsPerTarget = 2000

    @Test(arguments: FuzzTarget.allCases)
    func `no input near the corpus violates an invariant`(target: FuzzTarget) async throws {
        try await target.prepare()
        let corpus = try Corpus(target)
        for seed in 0..<Self.mutationsPerTarget {
            var mutator = SeededMutator(seed: UInt64(seed))
            let input = corpus.inputs[seed % corpus.inputs.count]
            try corpus.run(
                mutator.mutate(input, with: corpus.inputs, upTo: target.maximumByteCount))
        }
        corpus.forgetLast()
    }
}

/// The inputs of one target in `Tests/Fixtures/fuzz`.
private struct Corpus {
    let target: FuzzTarget
    /// Sorted by name.
    let inputs: [[UInt8]]
    /// A target that finds something stops the process: here is the input that it had.
    private let last: URL
    /// Kept open, because `Data.write(to:)` would sync the file for each input.
    private let lastFile: FileHandle

    init(_ target: FuzzTarget) throws {
        self.target = target
        let folder = fixture("fuzz/\(target.rawValue)")
        let names = try FileManager.default.contentsOfDirectory(atPath: folder.path).filter {
            $0 != "found"
        }
        inputs = try names.sorted().map { name in
            [UInt8](try Data(contentsOf: folder.appending(path: name)))
        }
        last = FileManager.default.temporaryDirectory
            .appending(path: "aviary-fuzz-\(target.rawValue)-last-input-\(getpid())")
        try Data().write(to: last)
        lastFile = try FileHandle(forWritingTo: last)
    }

    func run(_ input: [UInt8]) throws {
        try lastFile.seek(toOffset: 0)
        try lastFile.write(contentsOf: input)
        try lastFile.truncate(atOffset: UInt64(input.count))
        target.run(input)
    }

    func forgetLast() { try? FileManager.default.removeItem(at: last) }
}
