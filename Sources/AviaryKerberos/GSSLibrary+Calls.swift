/// The library's functions with Swift's types and errors.
extension GSSLibrary {
    enum Usage: UInt32 {
        case initiate = 1
        case accept = 2
    }

    /// - Parameters:
    ///   - principal: nil selects the default principal of the store.
    ///   - store: the locations of keys and tickets, keyed as in MIT's credential store extension.
    func acquire(
        _ usage: Usage, as principal: String?, from store: [String: String]
    ) throws(KerberosError) -> Handle {
        var name: Handle = 0
        if let principal { name = try self.name(principal) }
        defer { release(name: name) }
        let texts = store.flatMap { [$0.key, $0.value] }.map { text in
            let copy = UnsafeMutableBufferPointer<CChar>.allocate(capacity: text.utf8.count + 1)
            _ = unsafe copy.initialize(fromContentsOf: text.utf8CString)
            return UInt(bitPattern: copy.baseAddress)
        }
        defer { for text in texts { unsafe UnsafeRawPointer(bitPattern: text)?.deallocate() } }
        var (minor, credential): (UInt32, Handle) = (0, 0)
        let major = unsafe texts.withUnsafeBytes { pairs in
            var set = (count: UInt32(store.count), elements: pairs.baseAddress)
            return unsafe acquireCredential(
                &minor, name, .max, mechanisms, Int32(usage.rawValue), &set, &credential, nil, nil)
        }
        try check(major, minor)
        return credential
    }

    /// - Returns: the initiator's principal, and the token for mutual authentication if the
    ///   initiator requested it.
    func accept(
        _ token: [UInt8], as credential: Handle, context: inout Handle
    ) throws(KerberosError) -> (principal: String, reply: [UInt8]) {
        var name: Handle = 0
        defer { release(name: name) }
        let reply = try unsafe exchange(token) { minor, input, output in
            unsafe acceptContext(
                minor, &context, credential, input, nil, &name, nil, output, nil, nil, nil)
        }
        guard reply.isComplete else { throw KerberosError("the token is not a service ticket") }
        let text = try unsafe exchange([]) { minor, _, output in
            unsafe displayName(minor, name, output, nil)
        }
        guard let principal = String(validating: text.token, as: UTF8.self) else {
            throw KerberosError("the principal is not UTF-8")
        }
        return (principal, reply.token)
    }

    /// Whether the key that decrypted an accepted ticket belongs to this principal.
    func isAccepted(_ context: Handle, as principal: String) throws(KerberosError) -> Bool {
        let expected = try name(principal)
        defer { release(name: expected) }
        var (minor, acceptor, isEqual): (UInt32, Handle, Int32) = (0, 0, 0)
        defer { release(name: acceptor) }
        try check(
            unsafe inquireContext(&minor, context, nil, &acceptor, nil, nil, nil, nil, nil), minor)
        try check(unsafe compareNames(&minor, acceptor, expected, &isEqual), minor)
        return isEqual != 0
    }

    /// One initiator step, with mutual authentication. Waits for the KDC unless the credential's
    /// cache has a ticket for the service.
    func initiate(
        _ token: [UInt8], as credential: Handle, to service: String, context: inout Handle
    ) throws(KerberosError) -> (token: [UInt8], isComplete: Bool, lifetime: Duration) {
        let name = try name(service)
        defer { release(name: name) }
        let (mutual, integrity): (UInt32, UInt32) = (2, 32)
        var seconds: UInt32 = 0
        let reply = try unsafe exchange(token) { minor, input, output in
            unsafe initiateContext(
                minor, credential, &context, name, mechanism, mutual | integrity, 0, nil, input,
                nil, output, nil, &seconds)
        }
        return (reply.token, reply.isComplete, .seconds(seconds))
    }

    /// Signs a message, without encrypting it.
    func wrap(_ message: [UInt8], context: Handle) throws(KerberosError) -> [UInt8] {
        try unsafe exchange(message) { minor, input, output in
            unsafe wrapMessage(minor, context, 0, 0, input, nil, output)
        }.token
    }

    func unwrap(_ token: [UInt8], context: Handle) throws(KerberosError) -> [UInt8] {
        try unsafe exchange(token) { minor, input, output in
            unsafe unwrapMessage(minor, context, input, output, nil, nil)
        }.token
    }

    func release(context: Handle) {
        var (minor, context) = (UInt32(0), context)
        if context != 0 { _ = unsafe deleteContext(&minor, &context, nil) }
    }

    func release(credential: Handle) {
        var (minor, credential) = (UInt32(0), credential)
        if credential != 0 { _ = unsafe releaseCredential(&minor, &credential) }
    }

    // MARK: libkrb5

    func defaultRealm() throws(KerberosError) -> String? {
        try withKerberos { kerberos in
            var realm: UnsafePointer<CChar>?
            guard unsafe getDefaultRealm(kerberos, &realm) == 0 else { return nil }
            defer { unsafe freeDefaultRealm(kerberos, realm) }
            return unsafe realm.map { unsafe String(cString: $0) }
        }
    }

    /// The realm that `[domain_realm]` maps a host to; nil if there is no mapping.
    func realm(ofHost host: String) throws(KerberosError) -> String? {
        try withKerberos { kerberos in
            var realms: UnsafePointer<UnsafePointer<CChar>?>?
            guard unsafe getHostRealms(kerberos, host, &realms) == 0 else { return nil }
            defer { _ = unsafe freeHostRealms(kerberos, realms) }
            let first = unsafe realms?.pointee.map { unsafe String(cString: $0) }
            return first == "" ? nil : first
        }
    }

    /// Destroys a ticket cache. A memory cache would otherwise outlive the credentials that use it.
    func destroy(cache name: String) throws(KerberosError) {
        try withKerberos { kerberos in
            var cache: Handle = 0
            if unsafe resolveCache(kerberos, name, &cache) == 0 {
                _ = destroyCache(kerberos, cache)
            }
        }
    }

    private func withKerberos<Value>(_ body: (Handle) -> Value) throws(KerberosError) -> Value {
        var kerberos: Handle = 0
        let code = unsafe openKerberos(&kerberos)
        guard code == 0 else {
            let message = unsafe errorMessage(0, code)
            defer { unsafe freeErrorMessage(0, message) }
            let reason = unsafe message.map { unsafe String(cString: $0) } ?? "error \(code)"
            throw KerberosError("cannot read krb5.conf: \(reason)")
        }
        defer { closeKerberos(kerberos) }
        return body(kerberos)
    }

    // MARK: Buffers and errors

    /// `gss_buffer_desc`.
    private typealias Buffer = (length: Int, bytes: UnsafeRawPointer?)

    private func name(_ principal: String) throws(KerberosError) -> Handle {
        var name: Handle = 0
        _ = try unsafe exchange(Array(principal.utf8)) { minor, input, _ in
            unsafe importName(minor, input, principalNameType, &name)
        }
        return name
    }

    private func release(name: Handle) {
        var (minor, name) = (UInt32(0), name)
        if name != 0 { _ = unsafe releaseName(&minor, &name) }
    }

    /// Calls a function that reads one buffer and fills another.
    private func exchange(
        _ token: [UInt8], _ call: (_ minor: Out, _ input: In, _ output: Out) -> UInt32
    ) throws(KerberosError) -> (token: [UInt8], isComplete: Bool) {
        // Copy the token, because `gss_unwrap` modifies its input buffer.
        var copy = token
        var minor: UInt32 = 0
        var output: Buffer = (0, nil)
        let major = unsafe copy.withUnsafeMutableBytes { bytes in
            var input: Buffer = (bytes.count, UnsafeRawPointer(bytes.baseAddress))
            return unsafe call(&minor, &input, &output)
        }
        let reply = unsafe take(&output)
        try check(major, minor)
        let continueNeeded: UInt32 = 1
        return (reply, major & continueNeeded == 0)
    }

    private func take(_ buffer: inout Buffer) -> [UInt8] {
        var minor: UInt32 = 0
        defer { _ = unsafe releaseBuffer(&minor, &buffer) }
        return unsafe Array(UnsafeRawBufferPointer(start: buffer.bytes, count: buffer.length))
    }

    private func check(_ major: UInt32, _ minor: UInt32) throws(KerberosError) {
        let errorBits: UInt32 = 0xFFFF_0000
        if major & errorBits == 0 { return }
        // Prefer the mechanism's more specific message, unless it reports no error.
        let detail = minor == 0 ? "" : text(of: minor, kind: 2)
        let isEmpty = ["", "Success", "Unknown error"].contains(detail)
        throw KerberosError(isEmpty ? text(of: major, kind: 1) : detail)
    }

    private func text(of status: UInt32, kind: Int32) -> String {
        var (minor, position): (UInt32, UInt32) = (0, 0)
        var text: Buffer = (0, nil)
        _ = unsafe displayStatus(&minor, status, kind, 0, &position, &text)
        return unsafe String(decoding: take(&text), as: UTF8.self)
    }
}
