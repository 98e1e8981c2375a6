import AviaryCommandLine

extension FileText {
    /// Replaces the file unless it has this text already, so a repeated command writes nothing.
    static func update(_ path: String, to text: String) throws {
        if try read(path) != text { try replace(path, with: text) }
    }
}
