extension String {
    /// Where a file or directory is that a `zoo.cfg` names. A relative path is taken from the working
    /// directory, as Apache does, or else from beside the `zoo.cfg`, so that a server can be started from
    /// anywhere.
    func located(beside file: String?, exists: (String) -> Bool) -> String {
        guard let beside = placed(beside: file), !exists(self) else { return self }
        return exists(beside) ? beside : self
    }

    /// This relative path, taken from the directory of a file; nil if that changes nothing.
    func placed(beside file: String?) -> String? {
        guard !hasPrefix("/"), let file, let slash = file.lastIndex(of: "/") else { return nil }
        return String(file[...slash]) + self
    }
}
