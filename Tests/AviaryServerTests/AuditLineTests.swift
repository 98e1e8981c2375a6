import AviaryCore
import AviaryWire
import TestSupport
import Testing

@testable import AviaryServer

@Suite(.sessions)
struct AuditLineTests {
    private func line(
        _ operation: AuditEntry.Operation, _ path: ByteString?, isSuccess: Bool = true,
        identities: [Identity] = [Identity(scheme: "ip", id: "127.0.0.1")],
        host: ByteString = "127.0.0.1"
    ) -> String {
        AuditLine(
            AuditEntry(
                operation: operation, path: path, session: SessionID(0x1000_015d_8ed_0000),
                identities: identities, host: host, isSuccess: isSuccess), owner: "root"
        ).text
    }

    /// Lines of a live Apache server, from the fields on.
    @Test func `audit lines match Apache's format`() {
        let start = "session=0x1000015d8ed0000\tuser="
        #expect(
            line(.create(flags: 3), "/app/es-0000000003")
                == start + "127.0.0.1\tip=127.0.0.1\toperation=create\tznode=/app/es-0000000003"
                + "\tznode_type=ephemeral_sequential\tresult=success")
        #expect(
            line(
                .setACL([ACL(.all, "world", "anyone")]), "/app/none", isSuccess: false)
                == start + "127.0.0.1\tip=127.0.0.1\toperation=setAcl\tznode=/app/none"
                + "\tacl=world:anyone:cdrwa\tresult=failure")
        #expect(
            line(
                .delete, "/app/t1",
                identities: [
                    Identity(scheme: "ip", id: "127.0.0.1"),
                    Identity(scheme: "digest", id: "bob:x"),
                ]) == start
                + "bob,127.0.0.1\tip=127.0.0.1\toperation=delete\tznode=/app/t1\tresult=success")
        #expect(
            line(.expiry, "/app/e", identities: [], host: "")
                == start + "root\toperation=ephemeralZNodeDeletionOnSessionCloseOrExpire"
                + "\tznode=/app/e\tresult=success")
        #expect(
            line(.multi, nil, isSuccess: false)
                == start + "127.0.0.1\tip=127.0.0.1\toperation=multiOperation\tresult=failure")
    }

    @Test func `tabs and newlines in a path are escaped in audit lines`() {
        let text = line(.setData, "/a\tresult=success\noperation=x")
        #expect(text.contains("znode=/a\\x09result=success\\x0aoperation=x\tresult=success"))
    }
}
