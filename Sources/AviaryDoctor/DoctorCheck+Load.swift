import AviaryCore
import AviaryLoad
import AviaryText
import AviaryWire
import Zab

/// Checks of client load and limits.
extension DoctorCheck {
    static let load = [
        largeAnswers, largeRequests, endlessSession, pauses, watches, connectionLimit, leaks,
        uneven, overload, slowRequests, descriptors, memory, fullTree,
    ]

    private static let juteLimit = Double(SizeLimit.defaultBytes)

    /// A member's `jute.maxbuffer` if it reports a raised one, and otherwise the default.
    private static func sizeLimit(of member: MemberFacts) -> Double {
        max(juteLimit, member.now.value("jute_maxbuffer_bytes") ?? 0)
    }

    /// Qualifies a statement about the limit. Apache's servers do not report theirs.
    private static func unlessRaised(on member: MemberFacts) -> String {
        member.now.value("jute_maxbuffer_bytes") == nil ? ", unless jute.maxbuffer is raised" : ""
    }

    private static let largeAnswers = ofValues("large-answers") { member, _ in
        let largestSize = { (sample: MemberSample) in
            sample.value("standard_response_max_bytes") ?? sample.value("max_client_response_size")
        }
        guard let size = largestSize(member.now), SizeLimit.isNear(size, limit: juteLimit) else {
            return nil
        }
        let largest = "The largest answer of \(member.name) had \(size.whole) bytes."

        // A site that raises the limit of its servers is expected to raise that of its clients too.
        let limit = sizeLimit(of: member)
        guard SizeLimit.isNear(size, limit: limit) else {
            return (
                .remark, "\(largest) Its jute.maxbuffer is \(limit.whole).",
                "Java clients need the same setting: by default they refuse more than \(juteLimit.whole)."
            )
        }
        let clients = limit > juteLimit ? "Java clients with its jute.maxbuffer" : "Java clients"
        let stopgap =
            limit > juteLimit
            ? "raise jute.maxbuffer further" : "set the same higher jute.maxbuffer"
        return ofHistory(
            .soon,
            isPresent: member.mayHaveRisen { $0.value("large_responses_total") ?? largestSize($0) },
            problem:
                "\(largest) \(clients) refuse more than \(limit.whole), and reconnect forever\(unlessRaised(on: member)).",
            advice:
                "If it was a list of children, spread them over several nodes; if it was a multiRead or a large "
                + "value, read less at once. Until then, \(stopgap) on clients and servers."
        )
    }

    private static let largeRequests = ofValues("large-requests") { member, _ in
        let limit = sizeLimit(of: member)
        guard let size = member.now.value("max_proposal_size"), SizeLimit.isNear(size, limit: limit)
        else {
            return nil
        }
        return ofHistory(
            .soon,
            isPresent: member.mayHaveRisen {
                $0.value("large_proposals_total") ?? $0.value("max_proposal_size")
            },
            problem:
                "A write of \(size.whole) bytes went through \(member.name); at \(limit.whole) the connection is "
                + "closed\(unlessRaised(on: member)).",
            advice: "Store large values elsewhere, and only a reference here."
        )
    }

    private static let endlessSession = DoctorCheck("endless-session") { facts in
        let known = facts.serving.compactMap(\.now.ephemerals)
        if known.isEmpty {
            // An oversized closeSession harms only Apache's servers, so Aviary's need no `dump`.
            return facts.serving.allSatisfy { $0.now.version?.isAviary == true }
                ? .nothing : .lacking("dump")
        }
        let largest = known.flatMap { $0 }.max { $0.bytes < $1.bytes }
        let limit = facts.serving.map(sizeLimit).min() ?? juteLimit
        guard let largest, Double(largest.bytes) > limit / 4 else { return .nothing }
        return .all([
            (
                .soon,
                "Session \(largest.session) holds \(largest.count) ephemeral nodes with \(largest.bytes) bytes "
                    + "of names. When they pass \(limit.whole), its end stops an ensemble of Apache's "
                    + "servers, and they do not start again.",
                "Spread them over sessions, or shorten the names."
            )
        ])
    }

    private static let pauses = ofValues("pauses") { member, _ in
        let tick = Double(member.now.setting("tickTime") ?? 2000)
        guard let longest = member.now.maximum("jvm_pause_time_ms"), longest > tick else {
            return nil
        }

        // A new pause that is shorter than the longest shows only in the sum.
        let isPresent =
            member.mayHaveRisen { $0.maximum("jvm_pause_time_ms") }
            || member.events("jvm_pause_time_ms")?.sum ?? 0 > tick
        return ofHistory(
            .soon, isPresent: isPresent,
            problem:
                "\(member.name) was paused for \((longest / 1000).whole) s, which can expire sessions with shorter timeouts.",
            advice:
                "Disable swap, and do not overcommit the machine. Give Apache's server more heap, or shrink the tree."
        )
    }

    private static let maximumWatches = 500_000.0

    private static let watches = ofValues("watches", requires: ["watch_count"]) { member, _ in
        guard let count = member.now.value("watch_count"), count > maximumWatches else {
            return nil
        }
        return (
            .note, "\(member.name) holds \(count.whole) watches.",
            "Watch a parent recursively instead of each child; look for watches that are set again in a loop."
        )
    }

    private static let connectionLimit = DoctorCheck("connection-limit") { facts in
        let known = facts.serving.filter {
            $0.now.connections != nil && $0.now.settings != nil
        }
        if known.isEmpty { return .lacking("cons", "conf") }
        return .all(
            known.compactMap { member in
                guard let limit = member.now.setting("maxClientCnxns"), limit > 0 else {
                    return nil
                }
                let counts = Dictionary(grouping: member.now.connections ?? [], by: \.address)
                guard let busiest = counts.max(by: { $0.value.count < $1.value.count }),
                    busiest.value.count * 5 >= limit * 4
                else { return nil }
                return (
                    .soon,
                    "\(busiest.key) has \(busiest.value.count) of \(limit) connections to \(member.name); the next are "
                        + "refused.",
                    "Check it for leaked sessions first. Behind a proxy all clients are one address: raise "
                        + "maxClientCnxns."
                )
            })
    }

    private static let maximumIdle = 20
    private static let idleMilliseconds: Int64 = 600_000

    private static let leaks = DoctorCheck("leaks") { facts in
        let known = facts.serving.filter {
            $0.now.connections != nil
                && ($0.now.ephemerals != nil || $0.now.value("ephemerals_count") != nil)
        }
        if known.isEmpty { return .lacking("cons", "mntr") }
        return .all(
            known.compactMap { member in
                let owners = Set((member.now.ephemerals ?? []).map(\.session))
                // Without `dump`, the owners are unknown, so assume that each ephemeral node
                // belongs to a different idle session.
                let possibleOwners =
                    member.now.ephemerals == nil
                    ? Int(exactly: member.now.value("ephemerals_count") ?? 0) ?? 0 : 0
                let connections = member.now.connections ?? []
                let newest = connections.compactMap(\.establishedAt).max() ?? 0
                let idle = connections.filter { line in
                    guard let session = line.session, let since = line.establishedAt else {
                        return false
                    }
                    return line.lastOperation == "PING" && newest - since > idleMilliseconds
                        && !owners.contains(session)
                }
                let counts = Dictionary(grouping: idle, by: \.address)
                guard let busiest = counts.max(by: { $0.value.count < $1.value.count }),
                    busiest.value.count - possibleOwners >= maximumIdle
                else { return nil }
                return (
                    .note,
                    "\(busiest.key) holds \(busiest.value.count - possibleOwners) sessions with \(member.name) that do nothing and own "
                        + "nothing.",
                    "The program may open a client per request, and never close it. Use one per process."
                )
            })
    }

    /// Only `info`, since every rolling restart leaves the clients like this.
    private static let uneven = DoctorCheck("uneven", comparesMembers: true) { facts in
        let counts = facts.serving.compactMap { member in
            member.now.server["Connections"].flatMap { Int($0) }.map { (member.name, $0) }
        }
        let sum = counts.reduce(0) { $0 + $1.1 }
        guard counts.count > 1, sum >= 100, let busiest = counts.max(by: { $0.1 < $1.1 }),
            busiest.1 * 5 >= sum * 3, busiest.1 * counts.count >= sum * 2
        else { return .nothing }

        let excessPercent = 100 - 100 * Double(sum) / Double(counts.count) / Double(busiest.1)
        return .all([
            (
                .info, "\(busiest.0) has \(busiest.1) of \(sum) connections.",
                "That is usual after a rolling restart. If the clients' connect strings name all members, an administrator "
                    + "can move them off an Aviary server with aviary shed --percentage \(excessPercent.whole)."
            )
        ])
    }

    /// The same limits as in the alerts.
    private static let (maximumOutstanding, maximumLatency) = (10.0, 100.0)

    /// Whether reads or writes were slow between the samples. Apache 3.5 has only the mean since its start.
    private static func isSlow(_ member: MemberFacts) -> Bool {
        let recent = ["readlatency", "updatelatency"].compactMap(member.events)
        if recent.isEmpty { return member.now.value("avg_latency") ?? 0 > maximumLatency }
        return recent.contains { $0.sum > maximumLatency * $0.count }
    }

    private static let overload = ofValues("overload", requires: ["outstanding_requests"]) {
        member, facts in
        let isBusy = { (look: MemberSample) in
            look.value("outstanding_requests") ?? 0 > maximumOutstanding
        }
        guard isBusy(member.now), isBusy(member.before), isSlow(member) else { return nil }
        let waiting = member.now.value("outstanding_requests") ?? 0
        return (
            .serious, "\(member.name) cannot keep up: \(waiting.whole) requests wait.",
            facts.busiestClient.map { "\($0) aviary top shows more." }
                ?? "Check its fsync times, then find the busiest clients with the command cons."
        )
    }

    private static let descriptors = ofValues(
        "descriptors", requires: ["open_file_descriptor_count", "max_file_descriptor_count"]
    ) { member, _ in
        guard let open = member.now.value("open_file_descriptor_count"),
            let limit = member.now.value("max_file_descriptor_count"), limit > 0,
            open > 0.85 * limit
        else { return nil }
        return (
            .soon, "\(member.name) uses \(open.whole) of \(limit.whole) file descriptors.",
            "Raise LimitNOFILE in its unit, or ulimit -n; check clients for leaked connections."
        )
    }

    private static let mebibyte = Double(1 << 20)

    private static let memoryUses: [(key: String, name: String, remedy: String)] = [
        ("memory_tree_bytes", "the tree", "delete nodes"),
        (
            "memory_watch_bytes", "watches",
            "check the client that aviary top names for a watch leak"
        ),
        ("memory_connection_bytes", "connections", "spread the clients over more members"),
        ("memory_buffer_bytes", "buffers", "find the slow readers with aviary top"),
        ("memory_socket_bytes", "socket buffers", "spread the clients over more members"),
        ("memory_old_tree_bytes", "old versions of the tree", "speed up backups and feed readers"),
        (
            "memory_unexplained_bytes", "unexplained",
            "defragment its heap with a restart, while all other members serve"
        ),
    ]

    /// Skips Apache's servers, which do not report a memory limit.
    private static let memory = ofValues(
        "memory", requires: ["memory_used_bytes", "memory_limit_bytes"]
    ) { member, _ in
        guard let used = member.now.value("memory_used_bytes"),
            let limit = member.now.value("memory_limit_bytes"), limit > 0, used >= 0.6 * limit
        else { return nil }
        let uses = memoryUses.compactMap { use in
            member.now.value(use.key).map { (bytes: $0, use: use) }
        }
        let largest = uses.max { $0.bytes < $1.bytes }
        let part = largest.map {
            " The largest part is \($0.use.name), with \(($0.bytes / mebibyte).whole) MiB."
        }
        let holder = member.now.load?.largestHolder.map { " \(Path.shown(Array($0.phrase.utf8)))." }
        return (
            used >= 0.85 * limit ? .serious : .soon,
            "\(member.name) uses \((used / mebibyte).whole) of \((limit / mebibyte).whole) MiB of memory."
                + (part ?? "") + (holder ?? ""),
            "Raise the memory limit to twice the use, on all members; or \(largest?.use.remedy ?? "delete nodes")."
        )
    }

    /// docs/alerts.yml uses the same value.
    private static let nearlyFullShare = 0.8

    /// Prefers the leader's values, because the leader reports the lowest limit of all voters, and
    /// a follower only its own.
    private static let fullTree = ofValues(
        "tree-full", requires: ["memory_tree_bytes", "memory_tree_limit_bytes"]
    ) { member, facts in
        let mode = member.now.mode
        guard mode == .leader || mode == .standalone || mode == .follower && facts.leader == nil,
            let used = member.now.value("memory_tree_bytes"),
            let limit = member.now.value("memory_tree_limit_bytes"), limit > 0,
            used >= nearlyFullShare * limit
        else { return nil }
        var owner = member.name
        if let id = member.now.values?["memory_tree_limit_server_id"] {
            let name = facts.members.first { $0.id?.description == id }?.name
            owner = "server \(id)" + (name.map { " (\($0))" } ?? "")
        }
        let isFull = limit - used < juteLimit
        return (
            isFull ? .serious : .soon,
            "The tree is \(isFull ? "full" : "nearly full"): it takes \((used / mebibyte).whole) of the "
                + "\((limit / mebibyte).whole) MiB that the memory limit of \(owner) leaves for it. Writes that "
                + "do not fit are refused with SystemError.",
            "Delete nodes, or raise that limit (memoryLimit, or the container's) as far as the machine has memory."
                + (mode == .standalone
                    ? ""
                    : " Do the same for voters with as low a limit, and restart one at a time.")
        )
    }
}
