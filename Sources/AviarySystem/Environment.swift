import Glibc

/// The environment of this process.
package enum Environment {
    package static subscript(name: String) -> String? {
        unsafe getenv(name).map { unsafe String(cString: $0) }
    }

    package static var userName: String? {
        unsafe getpwuid(getuid()).map { unsafe String(cString: $0.pointee.pw_name) }
    }

    package static func ids(ofUser name: String) -> (user: UInt32, group: UInt32)? {
        unsafe getpwnam(name).map { unsafe ($0.pointee.pw_uid, $0.pointee.pw_gid) }
    }

    /// The host name, operating system and architecture, as uname(2) reports them.
    package static var machine:
        (host: String, system: String, release: String, architecture: String)
    {
        var names = utsname()
        unsafe uname(&names)
        return (text(names.nodename), text(names.sysname), text(names.release), text(names.machine))
    }

    private static func text<Field>(_ field: Field) -> String {
        unsafe withUnsafeBytes(of: field) {
            unsafe String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
        }
    }
}
