"""The markers of the live tests: the group from a file's folder, and the others from `harness.marks`."""

import pathlib

TESTS = pathlib.Path(__file__).resolve().parent / "tests"
GROUPS = sorted(package.parent.name for package in TESTS.glob("*/__init__.py"))

MARKERS = {
    **dict.fromkeys(GROUPS, "a group of live tests"),
    "live": "is in Tests/Live",
    "timed": "has real timeouts, and must not run beside JVMs, browsers or compilers",
    "alone": "is timed, and must not run beside any other test",
    "ci": "runs on every change",
}


def needs_timed(case):
    """Whether a class's harness keeps the default timeouts. The playbook's inventories can raise them."""
    bases = {base.__name__ for base in case.__mro__}
    return bool(bases & {"DeploymentCase", "LabCase"}) and "PlaybookCase" not in bases


def markers(file, case, test):
    """The markers of the function `test`, whose class is `case` or None."""
    group = file.parent.name
    if group not in GROUPS or file.resolve().parents[1] != TESTS:
        raise LookupError(f"move {file} into a group's folder in {TESTS}: {', '.join(GROUPS)}")

    # `vars` leaves out the marks of base classes.
    marks = {name for owner in (case, test) if owner for name in vars(owner).get("live_marks", ())}
    if case and needs_timed(case) and "timed" not in marks:
        raise LookupError(f"{case.__name__} in {file} has real timeouts; mark it with `harness.marks.timed`")

    # A test is in CI unless it says otherwise.
    in_ci = [] if "not_in_ci" in marks else ["ci"]
    return ["live", group, *sorted(marks - {"not_in_ci"}), *in_ci]
