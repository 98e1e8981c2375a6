package import AviaryClient

/// Lists a subtree in the order of zkCli.sh's `ls -R`: a node's children, then the listing of each child.
///
/// It reads ahead, but only a bounded distance, so that it need not hold the whole tree.
package struct RecursiveListing {
    package typealias Names = Result<[String], ClientError>

    private enum Step {
        case read(Path)
        case print([Path])
        case fail(ClientError)
    }

    /// How many steps ahead nodes are read.
    private static let distance = 4096

    private let top: Path
    /// The next step is the last.
    private var steps: [Step]

    private init(below top: Path) {
        self.top = top
        steps = [.read(top)]
    }

    /// Passes the descendants of `top` to `print`, and ignores those that are deleted after they were listed.
    ///
    /// - Parameter list: returns the children of each node; nil reads them without a watch.
    package static func run(
        below top: Path, _ zk: ZooKeeper, list: (([Path]) async -> [Names])?, print: (Path) -> Void
    ) async throws(ClientError) {
        var listing = RecursiveListing(below: top)
        while !listing.steps.isEmpty {
            let ahead = Array(listing.steps.suffix(distance).reversed())
            let paths = ahead.compactMap { if case .read(let path) = $0 { path } else { nil } }
            if let list {
                listing.replace(ahead, with: await list(paths))
            } else {
                listing.replace(
                    ahead, with: await zk.outcomes(for: paths) { Request.getChildren($0) })
            }
            try listing.advance(print)
        }
    }

    /// Replaces each read among the next steps with the steps that follow from its outcome.
    private mutating func replace(_ ahead: [Step], with outcomes: [Names]) {
        var outcomes = outcomes
        steps.removeLast(ahead.count)
        for step in ahead.reversed() {
            guard case .read(let path) = step else {
                steps.append(step)
                continue
            }

            switch outcomes.removeLast() {
            case .success(let names) where !names.isEmpty:
                let children = names.sorted(by: TreeWalk.isOrdered).map { path / $0 }
                steps += children.reversed().map(Step.read)
                steps.append(.print(children))
            case .success: break
            case .failure(let error):
                if error.refusal != .noNode || path == top { steps.append(.fail(error)) }
            }
        }
    }

    /// Carries out the steps before the next read.
    private mutating func advance(_ print: (Path) -> Void) throws(ClientError) {
        while let step = steps.last {
            switch step {
            case .read: return
            case .print(let paths): for path in paths { print(path) }
            case .fail(let error): throw error
            }
            steps.removeLast()
        }
    }
}
