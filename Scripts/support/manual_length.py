"""Fails if the manual has grown beyond what an operator can be asked to read."""

import pathlib
import sys

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
MAXIMUM_WORDS = 60_000


def main() -> None:
    words = sum(len(page.read_text(encoding="utf-8").split()) for page in DOCS.rglob("*.md"))
    if words > MAXIMUM_WORDS:
        sys.exit(f"docs/ has {words:,} words, and may have {MAXIMUM_WORDS:,}: drop sentences that no user needs")


if __name__ == "__main__":
    main()
