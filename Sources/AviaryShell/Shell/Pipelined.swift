import AviaryClient

/// Pipelines one request per item, with a bounded window, and returns the replies in order.
@ShellActor
struct Pipelined<Item: Sendable, Reply: Sendable> {
    /// The window is large enough to hide network latency without overloading the server.
    private static var window: Int { 256 }

    private let submit: (Item) -> Pending<Reply>
    private var items: ArraySlice<Item>
    private var pending: ArraySlice<(Item, Pending<Reply>)> = []

    init(_ items: [Item], submit: @escaping (Item) -> Pending<Reply>) {
        self.items = items[...]
        self.submit = submit
    }

    /// The next item and its reply; nil after the last. Items that fail with `noNode` are skipped.
    mutating func next() async throws(ShellError) -> (Item, Reply)? {
        while true {
            while pending.count < Self.window, let item = items.popFirst() {
                pending.append((item, submit(item)))
            }
            guard let (item, answer) = pending.popFirst() else { return nil }
            do throws(ClientError) {
                return (item, try await answer.value)
            } catch {
                if error.refusal != .noNode { throw ShellError(error) }
            }
        }
    }
}
