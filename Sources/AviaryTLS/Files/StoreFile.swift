package import AviaryDigests
import AviaryWire

#if canImport(Darwin)
    import Darwin
#elseif canImport(Musl)
    import Musl
#else
    import Glibc
#endif

/// The location and password of a key store or trust store.
package struct StoreFile: Sendable, Hashable {
    package var path: String
    package var password: Secret<String>?
    /// A file that contains the password; it takes precedence over `password`.
    ///
    /// Source: SecretUtils.readSecret, ZooKeeper 3.9.5, which strips one trailing newline.
    /// Deviation: blank lines at the end are ignored too, since editors and templates add them.
    package var passwordPath: String?
    /// A separate PEM file with the private key. If nil, the key is in this file, or in `NAME.key`
    /// beside `NAME.crt`.
    package var keyPath: String?
    /// In-memory contents to use instead of the file; `path` is then only a label for messages.
    package var content: Secret<[UInt8]>?

    package init(_ path: String, password: String? = nil, passwordPath: String? = nil) {
        self.path = path
        self.password = password.map(Secret.init)
        self.passwordPath = passwordPath
    }

    func bytes() throws(TLSFileError) -> [UInt8] {
        if let content { content.exposed } else { try FileBytes.read(path) }
    }

    func bytesWithKey() throws(TLSFileError) -> [UInt8] {
        let own = try bytes()
        guard let keyFile, keyPath != nil || !PEMBlock.all(in: own).contains(where: \.isPrivateKey)
        else { return own }
        let key = try FileBytes.read(keyFile)
        guard PEMBlock.all(in: key).contains(where: \.isPrivateKey) else {
            throw TLSFileError(
                keyFile, "has no private key in PEM; openssl pkey converts one from DER")
        }
        return Array((PEMBlock.text(of: own) + "\n" + PEMBlock.text(of: key)).utf8)
    }

    /// A separate file with the private key.
    var keyFile: String? {
        let sibling = path.dropLast(4) + ".key"
        let hasSibling = path.hasSuffix(".crt") && FileBytes.stamp(String(sibling)) != nil
        return keyPath ?? (hasSibling ? String(sibling) : nil)
    }

    /// The files to check for changes.
    var paths: [String] {
        [content == nil ? path : nil, passwordPath, keyFile].compactMap { $0 }
    }

    /// The effective password; nil if none is set.
    func secret() throws(TLSFileError) -> String? {
        guard let passwordPath else { return password?.exposed }
        let bytes = try FileBytes.read(passwordPath, limit: Self.maximumSecretBytes)
        guard var text = String(validating: bytes.withoutByteOrderMark, as: UTF8.self) else {
            throw TLSFileError(passwordPath, "is not UTF-8 text; save the password as UTF-8")
        }

        // Spaces on the password's own line are part of it.
        while let lineEnd = text.lastIndex(where: \.isNewline),
            text[lineEnd...].allSatisfy(\.isWhitespace)
        {
            text.removeSubrange(lineEnd...)
        }
        return text
    }

    private static let maximumSecretBytes = 64 << 10
}

package enum FileBytes {
    /// The maximum file size. For comparison, a system's whole CA bundle is under 1 MiB.
    package static let maximumStoreBytes = 64 << 20

    package static func read(
        _ path: String, limit: Int = maximumStoreBytes
    ) throws(TLSFileError) -> [UInt8] {
        let descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            let isDenied = errno == EACCES
            throw TLSFileError(path, "cannot be opened: \(lastError)", isDenied: isDenied)
        }
        defer { close(descriptor) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 16_384)
        while true {
            let count = unsafe chunk.withUnsafeMutableBytes { buffer in
                unsafe sysRead(descriptor, buffer.baseAddress, buffer.count)
            }
            if count < 0 && errno == EINTR { continue }
            guard count >= 0 else { throw TLSFileError(path, "cannot be read: \(lastError)") }
            if count == 0 { return bytes }
            bytes += chunk.prefix(count)
            guard bytes.count <= limit else {
                throw TLSFileError(path, "is longer than \(limit) bytes; is it the right file?")
            }
        }
    }

    /// The file's stamp; nil if the file does not exist or is inaccessible.
    static func stamp(_ path: String) -> FileStamp? {
        var status = stat()
        guard unsafe stat(path, &status) == 0 else { return nil }
        return FileStamp(status)
    }

    /// Whether the file is world-readable.
    static func isReadableByAll(_ path: String) -> Bool {
        var status = stat()
        return unsafe stat(path, &status) == 0 && status.st_mode & S_IROTH != 0
    }

    private static var lastError: String { unsafe String(cString: strerror(errno)) }
}

private let sysRead = unsafe read

/// File metadata that changes when the file is replaced or rewritten.
struct FileStamp: Hashable {
    private let inode: UInt64
    private let size: Int64
    private let seconds: Int
    private let nanoseconds: Int

    fileprivate init(_ status: stat) {
        inode = UInt64(status.st_ino)
        size = Int64(status.st_size)
        #if canImport(Darwin)
            seconds = status.st_mtimespec.tv_sec
            nanoseconds = status.st_mtimespec.tv_nsec
        #else
            seconds = status.st_mtim.tv_sec
            nanoseconds = status.st_mtim.tv_nsec
        #endif
    }
}
