import ArgumentParser
import AviaryClient
import AviaryText
package import AviaryWire

extension Path {
    package static func validate(_ text: String) throws {
        guard Path(text).isValid else {
            throw ValidationError("'\(text)' is not a path; write one such as /locks/nightly.")
        }
    }
}
