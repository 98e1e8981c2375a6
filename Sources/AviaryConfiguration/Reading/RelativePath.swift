extension String {
    /// Where a file or directory is that a `zoo.cfg` names. A relative path is taken from the working
    /// directory, as Apache does, or else from beside the `zoo.cfg`, so that a server can be started from
    /// anywhere.
    func located(beside file: String?, exists: (String) -> Bool) -> String {
        guard !hasPrefix("/"), !exists(self), let file, let slash = file.lastIndex(of: "/") else {
            return self
        }
        let beside = String(file[...slash]) + self
        return exists(beside) ? beside : self
    }
}
