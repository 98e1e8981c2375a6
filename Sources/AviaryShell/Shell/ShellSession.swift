import AviaryClient
import AviaryCommandLine

/// The shell's session, which prints its own state changes.
@ShellActor
final class ShellSession {
    let zk: ZooKeeper
    let connectString: String
    let watches: ShellWatches
    /// The last state that was printed.
    private(set) var state = SessionState.connecting
    /// Tasks waiting for the next state change.
    private var waiters: [CheckedContinuation<Void, Never>] = []
    /// Whether the session has reported its last state.
    private var isAtEnd = false
    private let shell: Shell

    init(_ connectString: String, _ shell: Shell) throws(ShellError) {
        var configuration = ClientConfiguration()
        configuration.sessionTimeout = .milliseconds(Int64(shell.settings.timeoutMilliseconds))
        configuration.allowsReadOnly = shell.settings.allowsReadOnly
        configuration.tls = shell.settings.tls
        configuration.use(shell.settings.sasl)
        configuration.credentials = shell.settings.credentials
        configuration.eventLoopGroup = ShellActor.eventLoops
        do throws(ClientError) {
            zk = try ZooKeeper(connectString, configuration: configuration)
        } catch {
            throw ShellError(error.message, exitCode: 2)
        }
        self.connectString = connectString
        self.shell = shell
        watches = ShellWatches(shell.jobs) { news in
            shell.interject {
                shell.printEvent(
                    state: "SyncConnected", type: news.zooKeeperName, path: news.path,
                    zxid: news.zxid?.rawValue ?? -1)
            }
        }
    }

    func start() {
        let zk = zk
        let states = zk.states
        shell.jobs.start { [self] in
            for await state in states { enter(state) }
            isAtEnd = true
            releaseWaiters()
        }
        shell.jobs.start {
            do throws(ClientError) {
                try await zk.run()
            } catch {
                // Ignored, because the session's final state reports the same error.
            }
        }
    }

    private func enter(_ new: SessionState) {
        state = new
        if let name = new.zooKeeperName {
            shell.interject { shell.printEvent(state: name, type: "None", path: nil, zxid: -1) }
        }
        releaseWaiters()
    }

    private func releaseWaiters() {
        let released = waiters
        waiters = []
        for waiter in released { waiter.resume() }
    }

    /// Waits for the first connection, so that its event is printed before any result.
    func waitForConnection() async throws(ShellError) {
        if state.isConnected || state.isFinal { return }
        let limit = shell.settings.connectionTimeout
        do throws(ClientError) {
            if shell.settings.waitsForConnection {
                try await zk.waitUntilConnected(timeout: limit)
            } else {
                try await zk.connect(within: limit)
            }
        } catch {
            throw error.code == .timedOut ? ShellError(error.cause) : ShellError(error)
        }
        await waitForState { $0.isConnected }
    }

    /// Closes the session, and waits until its final state is printed.
    func close() async {
        await zk.close()
        await waitForState { _ in false }
    }

    /// Waits until a matching or final state has been printed.
    private func waitForState(_ isWanted: (SessionState) -> Bool) async {
        while !isWanted(state) && !state.isFinal && !isAtEnd {
            await withCheckedContinuation { continuation in
                // The state may have changed since the loop's check.
                if isWanted(state) || state.isFinal || isAtEnd {
                    continuation.resume()
                } else {
                    waiters.append(continuation)
                }
            }
        }
    }

    /// The state's name in zkCli.sh's prompt.
    var stateName: String {
        switch state {
        case .connecting, .suspended: "CONNECTING"
        case .connected, .reconnected: "CONNECTED"
        case .readOnly: "CONNECTEDREADONLY"
        case .closed, .expired: "CLOSED"
        case .authenticationFailed: "AUTH_FAILED"
        }
    }
}

extension SessionState {
    /// The state name in ZooKeeper's `WatchedEvent`; nil if ZooKeeper reports no event for this
    /// state.
    var zooKeeperName: String? {
        switch self {
        case .connecting: nil
        case .connected, .reconnected: "SyncConnected"
        case .readOnly: "ConnectedReadOnly"
        case .suspended: "Disconnected"
        case .expired: "Expired"
        case .closed: "Closed"
        case .authenticationFailed: "AuthFailed"
        }
    }
}
