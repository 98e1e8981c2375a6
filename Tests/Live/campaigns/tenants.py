"""Draws a platform team's year: tenants come, get limits, leave and return, while members restart and are replaced.

The exit status is 1 if a removed certificate reads, a tenant reads another's node, or a tenant within its limits is
not served. The last line that begins with FAILED has the shortest such sequence. AVIARY_BIN names another build.
"""

from harness.tenancy import Tenancy


def main() -> None:
    Tenancy.run_campaign(__doc__)
