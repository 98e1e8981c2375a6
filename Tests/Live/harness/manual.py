"""The commands of the manual, so that a test runs them as they are written."""

import re

import harness


def anchors(page):
    """The names that Git hosts give to a page's headings."""
    headings = re.findall(r"^#+ (.*)$", page.read_text(), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def section(page, heading):
    text = (harness.ROOT / "docs" / page).read_text()
    found = re.search(rf"(?ms)^#+ {re.escape(heading)}\n(.*?)(?=^##+ |\Z)", text)
    if not found:
        raise AssertionError(f'{page} has no section "{heading}"')
    return found[1]


def blocks(page, heading):
    """The commands of each `sh` and `console` block of a section."""
    found = []
    for language, code in re.findall(r"(?ms)^```(sh|console)\n(.*?)^```$", section(page, heading)):
        lines = re.sub(r"\\\n *", "", code).splitlines()
        found.append(lines if language == "sh" else [line[2:] for line in lines if line.startswith("$ ")])
    return found


def inline(page, heading, start):
    """The one command in the prose of a section that begins with `start`."""
    (command,) = re.findall(rf"`({re.escape(start)}[^`]*)`", section(page, heading))
    return command
