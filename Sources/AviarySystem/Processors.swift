import CGlibc
import Glibc

/// How many processors this process can keep busy. NIO's own count ignores `taskset`, and the quota
/// of a systemd unit.
package enum Processors {
    /// The processors of the affinity mask, which reflects a cpuset too.
    package static var allowed: Int { max(1, Int(aviary_allowed_processors())) }

    /// The allowed processors, or fewer under a CPU quota.
    package static var usable: Int { min(allowed, quota(in: .own) ?? .max) }

    /// Lets other threads that are waiting for the caller's processor run.
    package static func yield() { sched_yield() }

    /// The lowest CPU quota of the cgroups and their ancestors, rounded up to whole processors; nil
    /// if they have none.
    package static func quota(in groups: ControlGroups) -> Int? {
        groups.hierarchies(of: "cpu").flatMap { directories, isVersion2 in
            let names = isVersion2 ? ["cpu.max"] : ["cpu.cfs_quota_us", "cpu.cfs_period_us"]
            return directories.compactMap { directory in
                quota(in: names.map { "\(directory)/\($0)" })
            }
        }.min()
    }

    /// Together the files hold a quota and its period. No quota is "max" in version 2, and -1 in version 1.
    private static func quota(in files: [String]) -> Int? {
        let words = files.flatMap {
            ((try? readTextFile($0)) ?? "").split(whereSeparator: \.isWhitespace)
        }
        guard words.count == 2, let quota = Int(words[0]), let period = Int(words[1]), quota > 0,
            period > 0
        else { return nil }
        return (quota - 1) / period + 1
    }
}
