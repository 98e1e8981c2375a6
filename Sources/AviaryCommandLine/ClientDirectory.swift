import AviarySystem

/// A client's directory as `aviary init` writes it, in its original place or copied elsewhere.
struct ClientDirectory {
    let path: String

    var propertiesFile: String { "\(path)/client.properties" }

    /// The connect string; nil if the directory does not record one.
    ///
    /// `servers.txt` may be next to the directory instead of inside it, so a copied directory may
    /// lack it. The fallback is the zkCli.sh example at the top of the properties file.
    var servers: String? {
        for file in ["\(path)/servers.txt", "\(path)/../servers.txt"] {
            if let servers = words(in: file).first { return String(servers) }
        }
        return words(in: propertiesFile).drop { $0 != "-server" }.dropFirst().first.map(String.init)
    }

    /// Resolves a file named in the properties, preferring the directory's own copy of it.
    func locate(_ file: String) -> String {
        let own = "\(path)/\(file.split(separator: "/").last ?? "")"
        if Files.exists(own) { return own }
        return file.hasPrefix("/") ? file : "\(path)/\(file)"
    }

    private func words(in file: String) -> [Substring] {
        ((try? readTextFile(file, mayBeLatin1: true)) ?? "").split(whereSeparator: \.isWhitespace)
    }
}
