import TestSupport
import Testing

@testable import AviaryConfiguration
@testable import AviarySystem

@Suite(.unit)
struct JVMFlagsTests {
    /// `FLAG` stands for a flag that protects the server.
    private func parse(
        _ script: String, named name: String = "java.env", toleratesDoubt: Bool = false
    ) throws(ConfigurationError) -> (isProtected: Bool, warnings: [ConfigurationWarning]) {
        let files = [
            "conf/\(name)": script, "conf/more.sh": "MORE=FLAG", "conf/flags": "# A note\nFLAG\n",
        ]
        func read(_ path: String) throws(TextFileError) -> String {
            guard let text = files[path] else { throw TextFileError(reason: "", isMissing: true) }
            return text.replacing(/FLAG(?!S)/, with: Self.flag)
        }
        let flags = try JVMFlags(in: "conf", environment: { ["HEAP": "1g"][$0] }, readFile: read)
        if let doubt = flags.doubt, !toleratesDoubt { throw doubt }
        let (configuration, warnings) = try ZooCfg.parse(
            "dataDir=/data\nclientPort=2181", file: "conf/zoo.cfg", flags: flags, readFile: noFiles)
        return (!configuration.security.digestEnabled, warnings.filter { !$0.isNote })
    }

    private static let flag = "-Dzookeeper.DigestAuthenticationProvider.enabled=false"

    @Test(
        arguments: [
            "JVMFLAGS=FLAG",
            "#!/bin/sh\nset -a\n  export SERVER_JVMFLAGS=\"-Xmx${HEAP} FLAG\" # it's needed\n",
            "export JVMFLAGS='-Da=$(b) FLAG'\r\n",
            "JVMFLAGS=FLAG; export JVMFLAGS",
            "JVMFLAGS=FLAG\nJVMFLAGS=\"$JVMFLAGS -Xmx1g\"",
            "JVMFLAGS=-Xmx1g\nJVMFLAGS+=\" FLAG\"",
            "export JVMFLAGS=\"-Xmx1g \\\n  FLAG\"",
            "export JVMFLAGS=\"-Xmx1g\n  FLAG\n\"",
            "export A=b \\\n  KAFKA_OPTS=FLAG",
            "AUTH=FLAG\ndeclare -x JVMFLAGS=\"${JVMFLAGS:-} ${AUTH}\"",
            "JVMFLAGS=${JVMFLAGS:-\"-Xmx1g FLAG\"}",
            "JVMFLAGS=${HEAP:+FLAG}",
            ". \"$ZOOCFGDIR/more.sh\"\nJVMFLAGS=$MORE",
            "[ -f /missing ] && source /missing\nJVMFLAGS=FLAG",
            "JAVA_HOME=$(dirname \"$(which java)\")\nJVMFLAGS=FLAG",
            "if [ -z \"$A\" ]; then\n  A=b\nfi\nJVMFLAGS=FLAG",
            "JVMFLAGS=@conf/flags",
            "JVMFLAGS=-XX:VMOptionsFile=conf/flags",
        ], ["java.env", "zookeeper-env.sh"])
    func `flags set with common shell syntax take effect`(script: String, name: String) throws {
        let (isProtected, warnings) = try parse(script, named: name)
        #expect(isProtected)
        #expect(warnings == [])
    }

    @Test(arguments: [
        "# JVMFLAGS=FLAG", "JVMFLAGS=FLAG\nJVMFLAGS=-Xmx1g", "JVMFLAGS=FLAG\nunset JVMFLAGS",
        "CLIENT_JVMFLAGS=FLAG", "",
    ])
    func `flags that Apache would not get are not applied`(script: String) throws {
        #expect(try !parse(script).isProtected)
    }

    @Test(arguments: [
        "ulimit -n 65536",
        "JMXPORT=9010",
        "JVMFLAGS=\"$JVMFLAGS -javaagent:/exporter.jar=7071\"",
        "JVMFLAGS=\"$JVMFLAGS -Xloggc:$UNSET/gc.log\"",
        ": ${SERVER_JVMFLAGS:=-Xmx1g}",
        "source /missing",
        "JVMFLAGS=\"$JVMFLAGS -Xloggc:gc-`date +%F`.log\"",
        "JVMFLAGS=\"$JVMFLAGS -Djava.rmi.server.hostname=$(hostname -f)\"",
        "if true; then JVMFLAGS=\"$JVMFLAGS -Dcom.sun.management.jmxremote\"; fi",
        "[ -n \"$A\" ] || GC=-XX:+UseG1GC\nJVMFLAGS=\"$GC $JVMFLAGS\"",
    ])
    func `an unreadable line that cannot affect security is a warning`(script: String) throws {
        let (isProtected, warnings) = try parse("JVMFLAGS=FLAG\n" + script)
        #expect(isProtected)
        #expect(!warnings.isEmpty)
        #expect(warnings.allSatisfy { $0.isAdvisory && $0.file == "conf/java.env" })
    }

    @Test(arguments: [
        ("JVMFLAGS=$(cat flags)", 1),
        ("A=`cat flags`\n\nJVMFLAGS=\"-Xmx1g $A\"", 3),
        ("JVMFLAGS=-Djava.security.auth.login.config=$(pwd)/jaas", 1),
        ("JVMFLAGS=-Dzookeeper.$(cat key)=true", 1),
        ("JVMFLAGS=${A/b/c}", 1),
        ("A=(-Xmx1g FLAG)\nJVMFLAGS=${A[*]}", 2),
        ("if [ -f jaas ]; then\n  JVMFLAGS=FLAG\nfi", 2),
        ("JVMFLAGS=FLAG\n[ -f jaas ] ||\n  JVMFLAGS=", 3),
        ("case $A in\n  b) A=FLAG ;;\nesac\nJVMFLAGS=$A", 4),
        ("secure() {\n  JVMFLAGS=FLAG\n}", 2),
        ("function secure { JVMFLAGS=FLAG; }", 1),
        ("[ -f jaas ] || return\nJVMFLAGS=FLAG", 2),
        ("JVMFLAGS=-Xmx1g FLAG", 1),
        ("export JVMFLAGS=-Xmx1g FLAG", 1),
        ("JVMFLAGS=\"FLAG", 1),
        ("A=\"b\nJVMFLAGS=FLAG", 1),
        ("eval \"$(secrets)\"", 1),
        (". $(dirname $0)/more.sh", 1),
        (". conf/java.env", 1),
        (": \"${SERVER_JVMFLAGS:=FLAG}\"", 1),
        (": ${A=FLAG}\nJVMFLAGS=${A:-}", 2),
        ("[ -r $ZOOBINDIR/more.sh ] && . $ZOOBINDIR/more.sh", 1),
        (". ${ZOOKEEPER_PREFIX:-/opt}/more.sh", 1),
        ("export \"$(cat flags)\"", 1),
        ("part=/none\nfor part in $ZOOCFGDIR/*.sh; do . $part; done", 2),
        (". $ZOOCFGDIR/*.sh", 1),
        (". ~/more.sh", 1),
        ("JVMFLAGS=FLAG\nJVMFLAGS=-Xmx1g &", 2),
        ("JVMFLAGS=FLAG\nJVMFLAGS=-Xmx1g | cat", 2),
        ("JVMFLAGS=FLAG\nunset -f JVMFLAGS", 2),
        ("JVMFLAGS=\"-Xmx1g $SITE_FLAGS\"", 1),
        ("printf -v JVMFLAGS %s \"$(cat flags)\"", 1),
        ("command . conf/more.sh", 1),
    ])
    func `an unreadable line that may affect security stops the start`(script: String, line: Int) {
        let error = #expect(throws: ConfigurationError.self) { try parse(script) }
        #expect(error?.description.hasPrefix("conf/java.env:\(line): ") == true)
    }

    @Test(arguments: [
        ("JVMFLAGS=\"FLAG $SITE_FLAGS\"", true),
        ("JVMFLAGS=${PREFIX}FLAG", true),
        ("JVMFLAGS=FLAG\nif true; then JVMFLAGS=\"$JVMFLAGS $SITE_FLAGS\"; fi", true),
        (". ${ZOOBINDIR}conf/more.sh\nJVMFLAGS=$MORE", true),
        (". ${ZOOKEEPER_PREFIX:-conf}/more.sh\nJVMFLAGS=$MORE", true),
        ("JVMFLAGS=FLAG\nexport \"$(cat flags)\"", true),
        ("JVMFLAGS=FLAG &", true),
        ("JVMFLAGS=FLAG\nJVMFLAGS=-Xmx1g | cat", false),
        (": \"${SERVER_JVMFLAGS:=FLAG}\"", false),
    ])
    func `a doubtful line is read on an assumption, and the other flags apply`(
        script: String, isProtected: Bool
    ) throws {
        #expect(throws: ConfigurationError.self) { try parse(script) }
        #expect(try parse(script, toleratesDoubt: true).isProtected == isProtected)
    }

    @Test(arguments: [
        "JVMFLAGS=$(cat flags)", "JVMFLAGS=$UNSET$(cat flags)", "if true; then JVMFLAGS=FLAG; fi",
        "JVMFLAGS=$UNSET\neval \"$(secrets)\"",
    ])
    func `no assumption makes up for a command or a condition`(script: String) {
        #expect(throws: ConfigurationError.self) { try parse(script, toleratesDoubt: true) }
    }

    @Test func `a protection in Debian's JAVA_OPTS applies`() throws {
        #expect(try parse("JAVA_OPTS=FLAG", named: "environment").isProtected)
    }

    @Test func `a superuser in Debian's JAVA_OPTS stops the start`() {
        let error = #expect(throws: ConfigurationError.self) {
            try parse("JAVA_OPTS=-Dzookeeper.superUser=ops", named: "environment")
        }
        #expect(error?.file == "JAVA_OPTS in conf/environment")
    }

    @Test(arguments: ["skipACL=yes", "4lw.commands.whitelist=*", "snapCount=many"])
    func `a weakening or invalid flag in JAVA_OPTS is left out with a warning`(setting: String)
        throws
    {
        let warnings = try parse("JAVA_OPTS=-Dzookeeper.\(setting)", named: "environment").warnings
        #expect(warnings.map { $0.message.hasPrefix("is ignored") && $0.isAdvisory } == [true])
    }

    @Test func `quotes that reach Java keep ACLs on`() throws {
        let warnings = try parse("JVMFLAGS='-Dzookeeper.skipACL=\"yes\"'").warnings
        #expect(warnings.map { $0.message.hasPrefix("is read as no") } == [true])
    }

    @Test(arguments: ["YES", "Yes", "true", "1"])
    func `only the exact spelling of skipACL turns ACLs off`(value: String) throws {
        let (configuration, warnings) = try ZooCfg.parse(
            "dataDir=/data\nclientPort=2181\nskipACL=\(value)", file: "zoo.cfg", readFile: noFiles)
        #expect(!configuration.core.skipACL && warnings.map(\.key) == ["skipACL"])
    }
}
