import CConsole

/// The console's static files, which are embedded in the executable.
enum ConsoleFile {
    private static let types = [
        "html": "text/html; charset=utf-8", "css": "text/css; charset=utf-8",
        "js": "text/javascript; charset=utf-8", "svg": "image/svg+xml",
    ]

    /// `/` is the page itself.
    static func response(to request: AdminRequest) -> AdminResponse {
        let name =
            request.path == "/" ? "index.html" : String(request.path.dropFirst("/console/".count))
        var size = 0
        guard let bytes = unsafe aviary_console_file(name, &size),
            let type = name.split(separator: ".").last.flatMap({ types[String($0)] })
        else { return .notFound() }
        let content = unsafe UnsafeRawBufferPointer(start: bytes, count: size)
        return AdminResponse(
            contentType: type, body: unsafe String(decoding: content, as: UTF8.self))
    }
}
