import AviarySystem
import Foundation
import TestSupport
import Testing

@Suite(.unit)
struct ProcessorsTests {
    private func quota(groups: String, type: String, files: [String: String]) throws -> Int? {
        let directory = try TemporaryDirectory()
        defer { withExtendedLifetime(directory) {} }
        try FileManager.default.createDirectory(
            atPath: directory.path + "/slice/unit", withIntermediateDirectories: true)
        for (name, text) in files {
            try (text + "\n").write(
                toFile: "\(directory.path)/\(name)", atomically: false, encoding: .utf8)
        }
        let mounts = "30 25 0:26 / \(directory.path) rw - \(type)"
        return Processors.quota(in: ControlGroups(groups: groups, mounts: mounts))
    }

    @Test(
        arguments: [
            ("max 100000", "max 100000", nil), ("max 100000", "200000 100000", 2),
            ("250000 100000", "800000 100000", 3), ("max 100000", "1000 100000", 1),
            ("", "100000 0", nil),
        ] as [(String, String, Int?)])
    func `the lowest quota of a unit and its slice counts, rounded up`(
        slice: String, unit: String, expected: Int?
    ) throws {
        let files = ["slice/cpu.max": slice, "slice/unit/cpu.max": unit]
        #expect(
            try quota(groups: "0::/slice/unit", type: "cgroup2 cgroup2 rw", files: files)
                == expected)
    }

    @Test(arguments: [("-1", nil), ("150000", 3)] as [(String, Int?)])
    func `cgroup v1 has the quota and its period in two files`(text: String, expected: Int?) throws
    {
        let files = ["slice/cpu.cfs_quota_us": text, "slice/cpu.cfs_period_us": "50000"]
        let found = try quota(
            groups: "3:cpuset:/\n1:cpu,cpuacct:/slice", type: "cgroup cgroup rw,cpu,cpuacct",
            files: files)
        #expect(found == expected)
    }
}
