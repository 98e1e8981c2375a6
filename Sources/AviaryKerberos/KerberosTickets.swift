import Synchronization

/// The service tickets of one initiator.
///
/// Each ticket has its own credential, and is replaced only after the new ticket has been fetched.
/// A login with a valid ticket therefore never waits for the KDC, nor for a thread that is waiting
/// for the KDC.
package final class KerberosTickets: Sendable {
    /// Where the initiator's keys or tickets are. A nil principal selects the source's first or
    /// default principal.
    package enum Source: Hashable, Sendable {
        case keytab(String, principal: String?)
        /// A nil name selects the default ticket cache, which `kinit` writes to.
        case ticketCache(String?, principal: String?)
    }

    struct Ticket: Sendable {
        let credential: GSSCredential
        /// The service principal, including its realm if `krb5.conf` maps the host to a realm.
        let service: String
        let expiry: ContinuousClock.Instant
    }

    typealias Waiter = @Sendable (Result<Ticket, KerberosError>) -> Void

    private struct Entry {
        var ticket: Ticket?
        var nextFetch: ContinuousClock.Instant
        /// The last fetch's error.
        var failure: KerberosError?
        /// The callers that wait for the running fetch; nil if no fetch is running.
        var waiters: [Waiter]?
    }

    private struct Reference: Sendable {
        weak let tickets: KerberosTickets?
    }

    /// The minimum interval between requests to the KDC for one service.
    private static let retryInterval = Duration.seconds(2)
    /// A ticket is considered expired this long before its real expiry, because the library might
    /// otherwise contact the KDC for a new ticket during a login.
    private static let expiryMargin = Duration.seconds(2)
    private static let maximumServices = 1024
    private static let maximumWaiters = 4096
    private static let instances = Mutex<[Source: Reference]>([:])
    private static let memoryCaches = Atomic(0)

    private let source: Source
    private let entries = Mutex<[String: Entry]>([:])

    private init(_ source: Source) {
        self.source = source
    }

    /// Returns the shared instance for a source, so that all sessions in a process with the same
    /// source share their tickets.
    package static func shared(_ source: Source) -> KerberosTickets {
        instances.withLock { instances in
            if let existing = instances[source]?.tickets { return existing }
            instances = instances.filter { $0.value.tickets != nil }
            let tickets = KerberosTickets(source)
            instances[source] = Reference(tickets: tickets)
            return tickets
        }
    }

    /// Starts fetching a ticket if there is none, or if half of the current ticket's lifetime has
    /// passed.
    ///
    /// - Returns: why the last fetch failed, if it failed.
    package func prefetch(_ service: String) -> KerberosError? {
        if case .failure(let error)? = lookUp(service, waiter: nil) { return error }
        return entries.withLock { $0[service]?.failure }
    }

    func ticket(for service: String, then waiter: @escaping Waiter) {
        if let result = lookUp(service, waiter: waiter) { waiter(result) }
    }

    func renewSoon(_ service: String) {
        entries.withLock { entries in
            guard let planned = entries[service]?.nextFetch else { return }
            entries[service]?.nextFetch = min(planned, .now + Self.retryInterval)
        }
    }

    /// - Returns: the ticket or an error; nil if a fetch is in progress, in which case `waiter` is
    ///   called when the fetch ends.
    private func lookUp(_ service: String, waiter: Waiter?) -> Result<Ticket, KerberosError>? {
        let now = ContinuousClock.now
        var startsFetch = false
        let result = entries.withLock { entries -> Result<Ticket, KerberosError>? in
            if entries[service] == nil, entries.count >= Self.maximumServices {
                entries = entries.filter { $1.waiters != nil || $1.ticket?.expiry ?? now > now }
                if entries.count >= Self.maximumServices { return .failure(.busy) }
            }
            var entry = entries.removeValue(forKey: service) ?? Entry(nextFetch: now)
            defer { entries[service] = entry }
            startsFetch = entry.waiters == nil && entry.nextFetch <= now
            if startsFetch { entry.waiters = [] }
            if let ticket = entry.ticket, ticket.expiry > now { return .success(ticket) }
            guard let count = entry.waiters?.count else {
                return .failure(entry.failure ?? KerberosError("the ticket has expired"))
            }
            guard count < Self.maximumWaiters else { return .failure(.busy) }
            if let waiter { entry.waiters?.append(waiter) }
            return nil
        }
        if startsFetch {
            let isQueued = KerberosThreads.kdc.submit { [self] in
                finish(service, Result { () throws(KerberosError) in try fetch(service) })
            }
            if !isQueued { finish(service, .failure(.busy)) }
        }
        return result
    }

    private func finish(_ service: String, _ result: Result<Ticket, KerberosError>) {
        let now = ContinuousClock.now
        let waiters = entries.withLock { entries in
            let old = entries[service]
            switch result {
            case .success(let ticket):
                let pause = max((ticket.expiry - now) / 2, Self.retryInterval)
                entries[service] = Entry(ticket: ticket, nextFetch: now + pause)
            case .failure(let error):
                entries[service] = Entry(
                    ticket: old?.ticket, nextFetch: now + Self.retryInterval, failure: error)
            }
            return old?.waiters ?? []
        }
        for waiter in waiters { waiter(result) }
    }

    /// Fetches a service ticket, blocking until the KDC responds.
    private func fetch(_ written: String) throws(KerberosError) -> Ticket {
        let credential = try acquire()
        let library = credential.library
        var service = written
        if !service.contains("@"), let slash = service.firstIndex(of: "/"),
            let realm = try library.realm(ofHost: String(service[slash...].dropFirst()))
        {
            service += "@\(realm)"
        }
        // The library fetches a service ticket only when a context is initiated, so initiate a
        // throwaway context. The ticket stays in the cache.
        var context: GSSLibrary.Handle = 0
        defer { library.release(context: context) }
        let lifetime = try library.initiate(
            [], as: credential.handle, to: service, context: &context
        ).lifetime
        return Ticket(
            credential: credential, service: service, expiry: .now + lifetime - Self.expiryMargin)
    }

    private func acquire() throws(KerberosError) -> GSSCredential {
        switch source {
        case .keytab(let path, let principal):
            let number = Self.memoryCaches.add(1, ordering: .relaxed).newValue
            do throws(KerberosError) {
                return try GSSCredential(
                    .initiate, as: principal, from: ["client_keytab": "FILE:\(path)"],
                    memoryCache: "MEMORY:aviary-\(number)")
            } catch {
                // If the keytab has no usable key, the library reports only that the new cache is
                // empty, so replace that message.
                guard error.description.contains("No credentials cache found") else { throw error }
                throw KerberosError(
                    "no usable key for \(principal ?? "any principal") in \(path); "
                        + "list its keys with klist -k")
            }
        case .ticketCache(let name, let principal):
            return try GSSCredential(
                .initiate, as: principal, from: name.map { ["ccache": $0] } ?? [:])
        }
    }
}
