import AviaryDigests
import AviaryTLS

/// A file that is to hold keys or certificates, in any format. The first byte says what is wanted of it.
func fuzzKeyStore(_ bytes: [UInt8]) {
    guard let purpose = bytes.first else { return }
    var file = StoreFile("input", password: "aviary-test")
    file.content = Secret(Array(bytes.dropFirst()))
    switch purpose % 3 {
    case 0: TLSFiles.read(file, asTrustStore: false)
    case 1: TLSFiles.read(file, asTrustStore: true)
    default: TLSFiles.readRevocations(Array(bytes.dropFirst()))
    }
}
