import AviaryCore
import AviaryTLS
package import AviaryWire

extension Identity {
    /// Why a user's name in a setting is probably a mistake, and how to mend it; nil if nothing suggests
    /// that. A file or a stored setting only gets a warning, and a command refuses the name.
    package var doubt: String? {
        guard isAuthenticated else { return nil }

        let name = "\(digestUser ?? id)"
        if name.split(whereSeparator: \.isWhitespace).contains(where: { $0.first == "#" }) {
            return "includes the # and what follows; a comment needs a line of its own"
        }
        if name.first == "$" || ["${", "$(", "{{"].contains(where: { name.contains($0) }) {
            return "has a variable, which is not replaced; write the name itself"
        }
        if name.split(separator: ",").contains(where: { $0 == "*" || $0.hasSuffix("=*") }) {
            return "has a *, which is not a wildcard here; list each identity"
        }
        if let first = name.first, "\"'`“‘[<".contains(first) {
            return "has quotes or brackets, which count as part of the name; take them out"
        }
        if name.contains(where: { $0.isWhitespace && ($0 != " " || scheme == "sasl") }) {
            return
                "has white space, which counts as part of the name; separate identities with semicolons"
        }
        if name.split(separator: ":").dropFirst().last?.allSatisfy({ "cdrwa".contains($0) }) == true
        {
            return "ends in permissions, which count as part of the name; take them out"
        }

        guard scheme == "x509" else { return nil }
        guard let printed = JavaName.printedForm(of: name) else {
            return "matches no certificate; write the name as the shell's whoami prints it"
        }
        return printed.utf8.elementsEqual(name.utf8)
            ? nil : "matches no certificate; write x509:\(printed)"
    }
}
