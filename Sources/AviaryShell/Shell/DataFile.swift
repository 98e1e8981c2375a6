import AviarySystem
import NIOPosix

/// The `--file` option of `create` and `set`, which supplies a node's data byte for byte.
enum DataFile {
    static let option = CommandOption(
        "file", "file", "read the data from this file, or from standard input if it is -")

    /// Far above any usable `jute.maxbuffer`. It stops an endless input from filling the memory.
    private static let maximumBytes = 64 << 20

    /// The contents of the command's `--file`; nil without that option.
    @ShellActor
    static func read(for invocation: Invocation, in shell: Shell) async throws(ShellError)
        -> [UInt8]?
    {
        guard let file = invocation.value(option.name) else { return nil }
        if shell.settings.isInteractive, file == "-" || isStandardInput(file) {
            throw ShellError(
                "--file \(file) needs standard input, but the shell is reading commands from it; name a "
                    + "file, or pass the command as arguments of 'aviary shell'")
        }
        do {
            // On another thread, so that the session stays alive while a pipe is slow.
            return try await NIOThreadPool.singleton.runIfActive { try contents(of: file) }
        } catch {
            throw ShellError("cannot read \(file == "-" ? "standard input" : file): \(error)")
        }
    }

    /// Whether a path, such as `/dev/stdin`, is another name of standard input.
    private static func isStandardInput(_ file: String) -> Bool {
        guard let named = try? Files.status(of: file),
            let input = try? Files.status(of: "/dev/stdin")
        else { return false }
        return named.inode == input.inode && named.mode == input.mode
    }

    private static func contents(of file: String) throws(Errno) -> [UInt8] {
        if file == "-" { return try Descriptor.standardInput.readToEnd(limit: maximumBytes) }
        let descriptor = try Descriptor.open(file, .read)
        defer { descriptor.close() }
        return try descriptor.readToEnd(limit: maximumBytes)
    }
}
