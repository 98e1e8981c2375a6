import AviaryCore
package import AviaryWire
import Zab

/// Hooks with which tests inject faults into a running server, and inspect it.
extension Server {
    /// Stops like a killed process: connections are reset, and writes not yet passed to the log
    /// thread are lost.
    package func kill() async {
        driver.stop()
        await driver.resetConnections()
        await stop()
    }

    /// Expires a session as if it had timed out.
    ///
    /// - Returns: false if there is no such session, or this server may not expire it.
    package func expire(_ session: SessionID) -> Bool {
        driver.enter { core, effects, now in core.expire(session, at: now, into: &effects) }
    }

    /// Closes the session's connection to this server, without ending the session.
    ///
    /// - Returns: whether the session had a connection here.
    package func cutOff(_ session: SessionID) -> Bool {
        driver.enter { core, effects, _ in core.cutOff(session, into: &effects) }
    }

    /// Blocks these sessions from connecting here, replacing the previous set.
    package func bar(_ sessions: Set<SessionID>) {
        driver.enter { core, _, _ in core.barred = sessions }
    }

    /// Whether the session is known to this server. A learner knows only its own clients' sessions.
    package func hasSession(_ session: SessionID) -> Bool {
        driver.enter { core, _, _ in core.hasSession(session) }
    }

    /// Whether the server is the leader; a standalone server always is.
    package var isLeading: Bool { driver.enter { core, _, _ in core.role == .leading } }

    /// Whether the server is serving clients, and is not in read-only mode.
    package var isServing: Bool {
        driver.enter { core, _, _ in core.servesClients && !core.isReadOnly }
    }

    package var lastZxid: Zxid { driver.enter { core, _, _ in core.tree.lastProcessedZxid } }
}
