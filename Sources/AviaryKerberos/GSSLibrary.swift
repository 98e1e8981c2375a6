#if canImport(Darwin)
    import Darwin
#elseif canImport(Musl)
    import Musl
#else
    import Glibc
#endif

/// MIT's GSS-API library (RFC 2744), loaded on first use so that programs do not depend on it.
///
/// Its functions read files and may wait for the KDC: call them at startup or on `KerberosThreads`.
@safe
struct GSSLibrary: Sendable {
    /// An opaque pointer that the library owns: a name, credential, context or OID. 0 is null.
    typealias Handle = UInt
    typealias In = UnsafeRawPointer?
    typealias Out = UnsafeMutableRawPointer?

    let importName: @convention(c) (Out, In, Handle, Out) -> UInt32
    let displayName: @convention(c) (Out, Handle, Out, Out) -> UInt32
    let displayStatus: @convention(c) (Out, UInt32, Int32, Handle, Out, Out) -> UInt32
    let acquireCredential:
        @convention(c) (Out, Handle, UInt32, Handle, Int32, In, Out, Out, Out) -> UInt32
    let acceptContext:
        @convention(c) (Out, Out, Handle, In, In, Out, Out, Out, Out, Out, Out) -> UInt32
    let initiateContext:
        @convention(c) (
            Out, Handle, Out, Handle, Handle, UInt32, UInt32, In, In, Out, Out, Out, Out
        ) -> UInt32
    let inquireContext: @convention(c) (Out, Handle, Out, Out, Out, Out, Out, Out, Out) -> UInt32
    let compareNames: @convention(c) (Out, Handle, Handle, Out) -> UInt32
    let wrapMessage: @convention(c) (Out, Handle, Int32, UInt32, In, Out, Out) -> UInt32
    let unwrapMessage: @convention(c) (Out, Handle, In, Out, Out, Out) -> UInt32
    let releaseBuffer: @convention(c) (Out, Out) -> UInt32
    let releaseName: @convention(c) (Out, Out) -> UInt32
    let releaseCredential: @convention(c) (Out, Out) -> UInt32
    let deleteContext: @convention(c) (Out, Out, Out) -> UInt32

    // Functions from libkrb5, which the GSS-API library loads.
    let openKerberos: @convention(c) (Out) -> Int32
    let closeKerberos: @convention(c) (Handle) -> Void
    let errorMessage: @convention(c) (Handle, Int32) -> UnsafePointer<CChar>?
    let freeErrorMessage: @convention(c) (Handle, In) -> Void
    let getDefaultRealm: @convention(c) (Handle, Out) -> Int32
    let freeDefaultRealm: @convention(c) (Handle, In) -> Void
    let getHostRealms: @convention(c) (Handle, In, Out) -> Int32
    let freeHostRealms: @convention(c) (Handle, In) -> Int32
    let resolveCache: @convention(c) (Handle, In, Out) -> Int32
    let destroyCache: @convention(c) (Handle, Handle) -> Int32

    /// The OID of Kerberos 5. Specifying it excludes SPNEGO and any other installed mechanism.
    let mechanism: Handle
    /// An OID set that contains only `mechanism`.
    let mechanisms: Handle
    /// The name type whose text is used as written, without DNS lookups.
    let principalNameType: Handle

    private static let file = "libgssapi_krb5.so.2"
    private static let loaded = Result { () throws(KerberosError) in try GSSLibrary() }

    static var shared: GSSLibrary {
        get throws(KerberosError) { try loaded.get() }
    }

    private init() throws(KerberosError) {
        guard let library = unsafe dlopen(Self.file, RTLD_NOW) else {
            let reason = unsafe dlerror().map { unsafe String(cString: $0) } ?? Self.file
            throw KerberosError(
                "cannot load MIT's Kerberos library (\(reason)); install the package "
                    + "libgssapi-krb5-2 (Debian, Ubuntu) or krb5-libs (Red Hat)")
        }
        func symbol<Value>(_ name: String) throws(KerberosError) -> Value {
            guard let address = unsafe dlsym(library, name) else {
                throw KerberosError(
                    "\(Self.file) has no \(name); install MIT Kerberos 1.18 or later")
            }
            return unsafe unsafeBitCast(address, to: Value.self)
        }
        func variable(_ name: String) throws(KerberosError) -> Handle {
            let address: UnsafePointer<Handle> = unsafe try symbol(name)
            return unsafe address.pointee
        }
        unsafe importName = try symbol("gss_import_name")
        unsafe displayName = try symbol("gss_display_name")
        unsafe compareNames = try symbol("gss_compare_name")
        unsafe inquireContext = try symbol("gss_inquire_context")
        unsafe displayStatus = try symbol("gss_display_status")
        unsafe acquireCredential = try symbol("gss_acquire_cred_from")
        unsafe acceptContext = try symbol("gss_accept_sec_context")
        unsafe initiateContext = try symbol("gss_init_sec_context")
        unsafe wrapMessage = try symbol("gss_wrap")
        unsafe unwrapMessage = try symbol("gss_unwrap")
        unsafe releaseBuffer = try symbol("gss_release_buffer")
        unsafe releaseName = try symbol("gss_release_name")
        unsafe releaseCredential = try symbol("gss_release_cred")
        unsafe deleteContext = try symbol("gss_delete_sec_context")
        unsafe openKerberos = try symbol("krb5_init_context")
        closeKerberos = try symbol("krb5_free_context")
        unsafe errorMessage = try symbol("krb5_get_error_message")
        unsafe freeErrorMessage = try symbol("krb5_free_error_message")
        unsafe getDefaultRealm = try symbol("krb5_get_default_realm")
        unsafe freeDefaultRealm = try symbol("krb5_free_default_realm")
        unsafe getHostRealms = try symbol("krb5_get_host_realm")
        unsafe freeHostRealms = try symbol("krb5_free_host_realm")
        unsafe resolveCache = try symbol("krb5_cc_resolve")
        destroyCache = try symbol("krb5_cc_destroy")
        mechanism = try variable("gss_mech_krb5")
        mechanisms = try variable("gss_mech_set_krb5")
        principalNameType = try variable("GSS_KRB5_NT_PRINCIPAL_NAME")
        // At exit, wait briefly for running calls to finish: the library's destructors abort the
        // process if another thread is inside a library call.
        atexit {
            for _ in 0..<200 where !KerberosThreads.drainForExit() { usleep(1000) }
        }
    }
}

/// Process-wide settings of the Kerberos library.
package enum KerberosLibrary {
    /// Loads the library, so that its absence is reported early.
    package static func load() throws(KerberosError) { _ = try GSSLibrary.shared }

    /// Selects the `krb5.conf`. The library reads its path only from the environment, so call this
    /// before other threads use the environment.
    package static func useConfiguration(file: String) {
        unsafe setenv("KRB5_CONFIG", file, 1)
    }

    /// The `default_realm` of `krb5.conf`; nil if there is none. Blocks.
    package static func defaultRealm() throws(KerberosError) -> String? {
        try GSSLibrary.shared.defaultRealm()
    }
}
