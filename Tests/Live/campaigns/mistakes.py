"""Draws what an operator does with backups and data directories, while clients write and share a lock.

The exit status is 1 if a restore succeeds without a write that it should have, a server loses one, or the lock gets
two holders. The last line that begins with FAILED has the shortest such sequence. AVIARY_BIN names another build.
"""

from harness.mistakes import Mistakes


def main() -> None:
    Mistakes.run_campaign(__doc__)
