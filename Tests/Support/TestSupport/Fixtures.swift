import Foundation

/// The root of the checkout.
package let repository = (0..<4).reduce(URL(filePath: #filePath)) { url, _ in
    url.deletingLastPathComponent()
}

/// A file or folder below `Tests/Fixtures`.
package func fixture(_ path: String) -> URL { repository.appending(path: "Tests/Fixtures/\(path)") }
