import AviaryClient

/// Keeps the password of a misplaced address, as in `aviary tree zk://user:password@host`, out of
/// messages that quote an argument without knowing that it is an address.
package enum ArgumentPasswords {
    package static func hidden(in message: String) -> String {
        var message = message
        for argument in CommandLine.arguments.dropFirst() {
            let value =
                argument.hasPrefix("-") ? argument.drop { $0 != "=" }.dropFirst() : argument[...]
            let isPath = value.hasPrefix("/") || value.hasPrefix(".")
            if value.isEmpty || isPath { continue }

            let shown = AddressText.hidingPassword(in: String(value))
            if shown != value { message = message.replacing(value, with: shown) }
        }
        return message
    }
}
