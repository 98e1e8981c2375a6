import TestSupport
import Testing

@testable import AviaryConfiguration

@Suite(.unit)
struct JavaCommandLineTests {
    private func parse(_ saved: String, _ environment: [String: String] = [:])
        throws(ConfigurationError) -> JavaCommandLine
    {
        let text = saved.replacing("MAIN", with: "org.apache.zookeeper.server.ZooKeeperServerMain")
        return try JavaCommandLine(
            JavaCommandLine.words(ofSaved: text, source: "saved"), environment: environment,
            directory: "/srv", source: "saved")
    }

    @Test(arguments: [
        "java\0-Da=b\0-cp\0lib/*\0MAIN\0zoo.cfg\0",
        "PID COMMAND\n 17 /usr/bin/java -XX:OnOutOfMemoryError=kill -9 %p -Da=b MAIN ./zoo.cfg\n",
        "\"java\" -Da=c \\\r\n -Da=\"b\" MAIN \"/srv/zoo.cfg\" > out 2>&1 < /dev/null",
    ])
    func `the usual ways of saving a command line give the same flags`(saved: String) throws {
        let line = try parse(saved)
        #expect(line.properties == ["a": "b"] && line.file == "/srv/zoo.cfg")
    }

    @Test(arguments: [
        "", "java -Da=b", "java MAIN", "java $JVMFLAGS MAIN zoo.cfg",
        "java -Da=two words MAIN zoo.cfg",
        "java MAIN one.cfg\njava MAIN two.cfg", "java MAIN zoo.cfg -Da=b",
        "java @missing MAIN zoo.cfg",
    ])
    func `an incomplete or ambiguous command line is refused`(saved: String) {
        #expect(throws: ConfigurationError.self) { try parse(saved) }
    }

    @Test func `Java's own variables apply in Java's order`() throws {
        let environment = ["JAVA_TOOL_OPTIONS": "-Da=1 -Db=1", "_JAVA_OPTIONS": "-Dc=3"]
        #expect(
            try parse("java -Db=2 -Dc=2 MAIN zoo.cfg", environment).properties == [
                "a": "1", "b": "2", "c": "3",
            ])
    }

    @Test func `a flag that Apache ignores does not carry over`() throws {
        let settings = try parse(
            "java -Dzookeeper.zookeeper.skipACL=yes -Djute.maxbuffer=9 MAIN 2181 /data"
        ).settings()
        #expect(
            settings.applied == ["clientPort": "2181", "dataDir": "/data", "jute.maxbuffer": "9"])
        #expect(settings.ignored == ["zookeeper.zookeeper.skipACL"])
    }
}
