import AviaryWire
import DequeModule
package import NIOCore

extension ClientSession {
    /// Processes received bytes. Reply effects refer to them by offset.
    ///
    /// - Returns: the number of bytes consumed; the rest is an incomplete frame.
    package mutating func receive(
        _ bytes: RawSpan, on attempt: UInt64, at now: NIODeadline
    ) -> Int {
        guard attempt == self.attempt else { return bytes.byteCount }
        lastHeard = now
        var offset = 0
        do throws(WireError) {
            while let frame = try decoder.nextFrame(in: bytes, from: offset) {
                try receive(bytes, frame, at: now)
                offset = frame.upperBound
                if attempt != self.attempt { return bytes.byteCount }
            }
        } catch {
            lose(.unreadable, blame: replyComplaint(in: bytes, from: offset), at: now)
            return bytes.byteCount
        }
        sendQueued(at: now)
        return offset
    }

    /// Describes the frame at `offset` if it exceeds `maximumFrameBytes`.
    private func replyComplaint(in bytes: RawSpan, from offset: Int) -> String? {
        do throws(WireError) {
            _ = try decoder.nextFrame(in: bytes, from: offset)
            return nil
        } catch {
            guard case .lengthOutOfBounds(let length) = error, length > 0 else { return nil }
            return "the reply has \(length) bytes; read less, or raise maximumFrameBytes"
        }
    }

    private mutating func receive(
        _ bytes: RawSpan, _ frame: Range<Int>, at now: NIODeadline
    ) throws(WireError) {
        var reader = JuteReader(bytes.extracting(frame))
        switch phase {
        case .idle, .waiting, .connecting, .ended: return
        case .handshaking:
            try receiveHandshake(&reader, at: now)
            return
        case .authenticating, .connected: break
        }
        let header = try ReplyHeader(from: &reader)
        switch header.xid {
        case SpecialXid.notification: try receiveNotification(header, &reader)
        case SpecialXid.ping:
            if header.error != 0 { obey(header.error) }
        case SpecialXid.auth: try receiveCredentialReply(header)
        default:
            let body = frame.lowerBound + reader.position..<frame.upperBound
            try receiveReply(header, body, &reader, at: now)
        }
    }

    private mutating func receiveReply(
        _ header: ReplyHeader, _ body: Range<Int>, _ reader: inout JuteReader, at now: NIODeadline
    ) throws(WireError) {
        // Replies arrive in request order. On a mismatch the request stays in `sent`, so that it
        // fails with the connection.
        guard let request = sent.first, request.xid == header.xid,
            let sentAt = departure(of: request.position)
        else { throw .unknownType(header.xid) }
        sent.removeFirst()
        requestLimit.answered(byteCount: request.byteCount)
        let hasAdvanced = header.zxid > lastZxid
        if hasAdvanced { lastZxid = header.zxid }
        if request.isFirstInFlight, request.byteCount + body.count < SendWindow.smallExchangeBytes {
            window.roundTrip = min(now - request.writtenAt, timers.queueingDelay)
        }
        window.answered(
            request.load, replyBytes: body.count, isLimiting: hasQueuedRequests,
            sentAt: request.writtenAt, at: now, allowance: windowAllowance)
        upload = UploadProgress()
        switch request.purpose {
        case .request: answer(request, header, body, sentAt, at: now)
        case .urgent:
            urgentSince = nil
            answer(request, header, body, sentAt, at: now)
        case .removing(let kind, let path):
            // End the local watches regardless of the server's reply.
            for entry in watches.removeAll(kind, at: path) {
                effects.append(.endWatch(entry.watcher, nil))
            }
            answer(request, header, body, sentAt, at: now)
        case .features:
            features = (try? KeeperFeatures(header, &reader)) ?? []
            answer(request, header, body, sentAt, at: now)
        case .rearming(let persistent): rearmed(persistent)
        case .restoring(let path): if hasAdvanced { rearmed(watches.recursive(at: path)) }
        case .closing:
            isEndConfirmed = header.error == 0
            end(.closed)
        case .sasl where kerberos != nil: try receiveKerberos(header, &reader, at: now)
        case .sasl: try receiveSASL(header, &reader, at: now)
        }
    }

    private mutating func answer(
        _ request: Sent, _ header: ReplyHeader, _ body: Range<Int>,
        _ sentAt: ContinuousClock.Instant, at now: NIODeadline
    ) {
        if let watch = request.watch { settle(watch, header.error) }
        if let ticket = request.ticket {
            effects.append(.reply(ticket, header, body: body, sentAt: sentAt))
        } else if let watch = request.watch {
            unwatch(watch.id, at: now)
        }
        if header.error != 0 { obey(header.error) }
    }

    /// Registers the watch locally if the reply shows that the server set it.
    private mutating func settle(_ watch: NewWatch<Watcher>, _ error: Int32) {
        watches.endAdding(watch.registration.kind, at: watch.path)
        let isSet =
            error == 0
            || watch.registration == .exists && error == ZooKeeperError.noNode.rawValue
        if isSet {
            watches.add(
                .init(id: watch.id, watcher: watch.watcher), to: watch.registration.list(error),
                at: watch.path)
        }
    }

    /// Handles error codes that end the session.
    private mutating func obey(_ error: Int32) {
        if error == ZooKeeperError.sessionClosedRequireAuth.rawValue {
            failLogin("the server requires another login", origin: origins.all)
        } else if error == ZooKeeperError.sessionExpired.rawValue {
            // The session could still survive, if the leader fails before it commits the expiry.
            // End it anyway: a caller that gets this error assumes that its ephemeral nodes are
            // gone.
            end(.sessionExpired)
        }
    }

    private mutating func receiveNotification(
        _ header: ReplyHeader, _ reader: inout JuteReader
    ) throws(WireError) {
        let event = try WatcherEvent(from: &reader)
        if header.zxid > lastEventZxid { lastEventZxid = header.zxid }
        guard let type = WatchEventType(rawValue: event.type) else { return }
        let found = watches.watchers(of: type, at: event.path)
        if found.isEmpty { return }
        let watchEvent = WatchEvent(
            kind: .init(type), path: event.path.stripped(of: settings.servers.chroot),
            zxid: header.zxid.rawValue > 0 ? header.zxid : nil)
        for entry in found { effects.append(.event(entry.watcher, watchEvent)) }
    }

    /// Sends a resync to persistent watches, which may have missed events while unregistered.
    private mutating func rearmed(_ persistent: [WatchID]) {
        for id in persistent {
            guard let (watcher, path) = watches.persistent(id) else { continue }
            let event = WatchEvent(kind: .resync, path: path.stripped(of: settings.servers.chroot))
            effects.append(.event(watcher, event))
        }
    }
}

// MARK: watches

extension ClientSession {
    /// Removes a watch locally, and also on the server unless another local watch shares the
    /// server-side watch.
    package mutating func unwatch(_ id: WatchID, at now: NIODeadline) {
        guard let request = watches.remove(id), phase == .connected, closeDeadline == nil else {
            return
        }
        // The reply is ignored, because the watch may have fired meanwhile.
        send(.removeWatches(request), purpose: .request, at: now)
        if request.type == WatchKind.data.rawValue {
            restoreRecursiveWatch(at: request.path, at: now)
        }
    }

    /// Servers before 3.9 keep one data watch per path and connection, so setting or removing a
    /// one-shot watch removes a recursive watch on the same path. This method registers the
    /// recursive watch again. If a transaction commits in between, the watch's consumers get a
    /// resync.
    mutating func restoreRecursiveWatch(at path: Path, at now: NIODeadline) {
        guard watches.isWanted(.persistentRecursive, at: path) else { return }
        let request = WatchRequest(path: path, type: AddWatchMode.persistentRecursive.rawValue)
        send(.addWatch(request), purpose: .restoring(path), at: now)
    }
}
