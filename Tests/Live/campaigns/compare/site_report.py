"""What the tools said on a healthy site, and the rule for what counts as a finding."""

import textwrap
from typing import NamedTuple

# Of each finding's output.
SHOWN_CHARACTERS = 400


class Command(NamedTuple):
    # Empty on a site that has only one step.
    step: str
    # The words that are the same in every run.
    title: str


class Outcome(NamedTuple):
    status: int
    output: str = ""
    errors: str = ""


Outcomes = dict[Command, Outcome]


def fault(earlier: Outcome, current: Outcome) -> str:
    """Empty unless this would break a script that worked with the earlier release."""
    return f"exits with {current.status}" if earlier.status == 0 and current.status != 0 else ""


class Finding(NamedTuple):
    step: str
    text: str
    output: str = ""


class Comparison(NamedTuple):
    """The runs of one site. None is a run that failed or was skipped."""

    site: str
    earlier: Outcomes | None
    # This build's tools, by the servers that they ran against.
    current: dict[str, Outcomes | None]

    def findings(self) -> list[Finding]:
        if not self.earlier:
            return [Finding("", "the earlier release did not finish")]

        found = []
        for servers, outcomes in self.current.items():
            if outcomes is None or outcomes.keys() != self.earlier.keys():
                found.append(Finding("", f"this build did not finish, on {servers}"))
                continue
            found += [Finding(command.step, f"`{command.title}` {text}, on {servers}", now.output + now.errors)
                      for command, now in outcomes.items() if (text := fault(self.earlier[command], now))]
        return found

    def rows(self) -> list[list[str]]:
        """One for each step."""
        earlier, findings = self.earlier or {}, self.findings()
        steps = dict.fromkeys([*(command.step for command in earlier), *(finding.step for finding in findings)])

        rows = []
        for step in steps:
            commands = [command for command in earlier if command.step == step]
            failed = [command for command in commands if earlier[command].status != 0]
            count = sum(finding.step == step for finding in findings)
            rows.append([self.name(step), str(len(commands) - len(failed)), "; ".join(map(self.statuses, failed)),
                         str(count or "")])
        return rows

    def name(self, step: str) -> str:
        return f"{self.site}: {step}" if step else self.site

    def statuses(self, command: Command) -> str:
        earlier, *current = (str(outcomes[command].status) if outcomes and command in outcomes else "-"
                             for outcomes in (self.earlier, *self.current.values()))
        return f"`{command.title}` {earlier} → {', '.join(current)}"


def table(comparisons: list[Comparison]) -> str:
    head = ["healthy site", "commands compared", "failed with the earlier release", "findings"]
    rows = [row for comparison in comparisons for row in comparison.rows()]
    return "\n".join(f"| {' | '.join(row)} |" for row in (head, ["---"] * len(head), *rows))


def details(comparisons: list[Comparison]) -> str:
    """Each finding with the start of its command's output, and then their number."""
    findings = [(comparison, finding) for comparison in comparisons for finding in comparison.findings()]
    lines = []
    for comparison, finding in findings:
        lines.append(f"FINDING {comparison.name(finding.step)}: {finding.text}")
        if finding.output.strip():
            lines.append(f"    {textwrap.shorten(finding.output, SHOWN_CHARACTERS)}")
    return "\n".join([*lines, f"findings on healthy sites: {len(findings)}"])
