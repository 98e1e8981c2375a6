import AviaryConfiguration

@testable import AviarySystem

/// `dataDir=/data` on the first line, then `lines`.
package func parseMember(
    _ lines: [String], files: [String: String] = ["/data/myid": "1\n"]
) throws -> (configuration: ServerConfiguration, warnings: [String]) {
    let text = (["dataDir=/data"] + lines).joined(separator: "\n")
    let (configuration, warnings) = try ZooCfg.parse(text, file: "zoo.cfg") {
        path throws(TextFileError) in
        guard let text = files[path] else {
            throw TextFileError(
                reason: "cannot be opened: No such file or directory", isMissing: true)
        }
        return text
    }
    return (configuration, warnings.map(\.description))
}

/// Lines 2 to 5, then 6 to 8.
package let memberLimits = ["clientPort=2181", "tickTime=100", "initLimit=10", "syncLimit=5"]
package let threeMembers = memberLimits + ["server.1=a:1:2", "server.2=b:1:2", "server.3=c:1:2"]
