package import AviaryStorage
import Glibc

/// An exclusive lock that keeps other servers out of a directory until the lock is destroyed.
package struct DirectoryLock: ~Copyable, Sendable {
    private let descriptor: CInt

    /// - Parameters:
    ///   - files: the directory to lock.
    ///   - waits: block while another process has the lock, instead of failing.
    package init(_ files: borrowing PosixFiles, waits: Bool = false) throws(StorageError) {
        let directory = files.directory
        let descriptor = unsafe open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if descriptor < 0 {
            throw StorageError(
                errno, "cannot open \(directory)", "check the disk and the file permissions")
        }
        if flock(descriptor, waits ? LOCK_EX : LOCK_EX | LOCK_NB) != 0 {
            let code = errno
            close(descriptor)
            if code != EWOULDBLOCK {
                throw StorageError(
                    code, "cannot lock \(directory)", "use a file system that supports locks")
            }
            throw StorageError(
                .inUse,
                "another server uses \(directory); stop it, or give this one its own dataDir")
        }
        // Assign last: once `self` is initialized, a throw also runs `deinit`.
        self.descriptor = descriptor
    }

    deinit {
        // Unlock explicitly: a child between fork and exec has a copy of the descriptor, which
        // would keep the lock after we close ours.
        _ = flock(descriptor, LOCK_UN)
        close(descriptor)
    }
}
