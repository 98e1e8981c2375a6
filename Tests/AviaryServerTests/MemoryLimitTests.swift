import AviarySystem
import Foundation
import TestSupport
import Testing

@testable import AviaryServer

@Suite(.sessions)
struct MemoryLimitTests {
    private static let version2 = "30 25 0:26 / /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw"

    @Test func `a systemd unit's limit files include those of its parent cgroups`() {
        let limit = MemoryLimit(
            ControlGroups(groups: "0::/system.slice/aviary.service\n", mounts: Self.version2))
        #expect(
            limit.files
                == [
                    "/sys/fs/cgroup/system.slice/aviary.service", "/sys/fs/cgroup/system.slice",
                    "/sys/fs/cgroup",
                ].flatMap { ["\($0)/memory.max", "\($0)/memory.high"] })
    }

    @Test func `a container's cgroup v1 limit file is at the root of its memory mount`() {
        let mounts = """
            37 36 0:33 /docker/a1 /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu,cpuacct
            40 36 0:36 /docker/a1 /sys/fs/cgroup/memory ro master:9 - cgroup cgroup rw,memory
            41 36 0:36 /docker/b2 /mnt/other ro - cgroup cgroup rw,memory
            """
        let limit = MemoryLimit(
            ControlGroups(
                groups: "4:memory:/docker/a1\n1:cpu,cpuacct:/docker/a1\n0::/\n", mounts: mounts))
        #expect(
            limit.files == ["limit_in_bytes", "stat"].map { "/sys/fs/cgroup/memory/memory.\($0)" })
    }

    @Test func `only the innermost cgroup's statistics are read`() {
        let limit = MemoryLimit(
            ControlGroups(
                groups: "4:memory:/pod/a1", mounts: "40 36 0:36 / /m ro - cgroup cgroup rw,memory"))
        #expect(limit.files.filter { $0.hasSuffix("stat") } == ["/m/pod/a1/memory.stat"])
    }

    @Test func `the cgroup v1 limit of an ancestor outside the mount is found`() throws {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        let mount = directory.path
        try "cache 1\nhierarchical_memory_limit 4096\n".write(
            toFile: mount + "/memory.stat", atomically: false, encoding: .utf8)
        let mounts = "40 36 0:36 /pod/a1 \(mount) ro - cgroup cgroup rw,memory"
        #expect(
            MemoryLimit(ControlGroups(groups: "4:memory:/pod/a1", mounts: mounts)).bytes == 4096)
    }

    @Test(arguments: ["", "0::/../outside\n", "no line of a cgroup"])
    func `without a visible cgroup the machine's memory is the limit`(groups: String) {
        #expect(
            MemoryLimit(ControlGroups(groups: groups, mounts: Self.version2)).bytes
                == Memory.machineBytes)
    }

    @Test func `memory use is reported once per threshold, and again after it has fallen`() {
        var warning = MemoryWarning()
        let warned = [10, 59, 60, 61, 58, 62, 75, 79, 80, 49, 63].filter {
            warning.isDue(percent: $0)
        }
        #expect(warned == [60, 75, 80, 63])
    }
}
