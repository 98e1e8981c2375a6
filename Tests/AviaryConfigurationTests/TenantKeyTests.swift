import AviaryCore
import AviaryWire
import TestSupport
import Testing

@testable import AviaryConfiguration

@Suite(.unit)
struct TenantKeyTests {
    @Test func `tenants are read with their limits`() throws {
        let (configuration, warnings) = try parse(
            "tenant.shop.path=/shop", "tenant.shop.watches=7", "tenant.shop.ephemerals=8",
            "zookeeper.tenant.app.identity=x509:CN=app,O=orders", "tenant.app.connections=1",
            "tenant.app.requestsPerSecond=2", "tenant.app.bytesPerSecond=3")
        var app = Tenant(
            name: "app", scope: .identity(Identity(scheme: "x509", id: "CN=app,O=orders")))
        (app.connections, app.requestsPerSecond, app.bytesPerSecond) = (1, 2, 3)
        var shop = Tenant(name: "shop", scope: .subtree("shop"))
        (shop.watches, shop.ephemerals) = (7, 8)
        #expect(configuration.core.tenants == [app, shop] && warnings.isEmpty)
        let shown = configuration.origins.entries.map(\.value)
        #expect(!shown.contains("/shop") && !shown.contains { $0.contains("CN=app") })
    }

    @Test(arguments: [
        ("tenant.a.watches=1", "tenant.a.identity or tenant.a.path"),
        ("tenant.a.path=/a\ntenant.a.watchs=1", "FIELD is one of"),
        ("tenant.a-b.path=/a", "letters, digits or underscores"),
        ("tenant.a.path=/a/b", "top-level path"), ("tenant.a.path=/", "top-level path"),
        ("tenant.a.path=", "top-level path"), ("tenant.a.identity=app", "not an identity"),
        ("tenant.a.identity=ip:10.0.0.0/99", "not an identity"),
        ("tenant.a.path=/a\ntenant.a.connections=1", "cannot be combined"),
        ("tenant.a.path=/a\ntenant.a.identity=sasl:a", "keep one of the two"),
        ("tenant.a.identity=x509:CN=app, O=orders", "without spaces"),
        ("tenant.a.path=/a\ntenant.b.path=/a", "already the tenant a"),
        ("tenant.a.path=/a\ntenant.a.watches=-1", "too low"),
        (
            (0...255).map { "tenant.t\($0).path=/t\($0)" }.joined(separator: "\n"),
            "one tenant too many"
        ),
    ])
    func `a limit that could not apply is refused`(lines: String, message: String) throws {
        let error = try #require(throws: ConfigurationError.self) { try parse(lines) }
        #expect(error.description.contains(message), "\(error)")
    }
}
