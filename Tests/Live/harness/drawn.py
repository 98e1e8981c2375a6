"""Drawn tests: Hypothesis draws sequences of steps, runs each on real servers, and shrinks one that fails.

A sequence is drawn before it runs, and is plain data. So the timing of the servers cannot change what is drawn, and
a failed sequence can be pasted into a test of its own.
"""

import argparse
import contextlib
import os
import random
import sys
from collections.abc import Callable, Sequence
from typing import Any, TypeVar

import harness

Step = tuple[str, dict[str, Any]]
Method = TypeVar("Method", bound=Callable[..., None])


def step(weight: int = 1, **choices: Sequence[Any]) -> Callable[[Method], Method]:
    """Makes a scenario's method a step. Each argument is drawn from its choices, and shrinks towards the first.

    A step must work in every state. If it does not apply, it does nothing.
    """

    def mark(method: Method) -> Method:
        vars(method).update(weight=weight, choices=choices)
        return method

    return mark


class Scenario(contextlib.ExitStack):
    """A site, and a model of what must hold on it. A subclass has the steps, and registers its clean-up."""

    layouts: Sequence[str] = ()

    def begin(self, layout: str) -> None:
        raise NotImplementedError

    def check(self) -> None:
        """Runs at the start, and after each step."""
        raise NotImplementedError

    @classmethod
    def play(cls, layout: str, steps: Sequence[Step]) -> None:
        with cls() as scenario:
            scenario.begin(layout)
            scenario.check()
            for name, arguments in steps:
                getattr(scenario, name)(**arguments)
                scenario.check()

    @classmethod
    def draw(cls, layouts: Sequence[str], seed: int, count: int, length: int, shrinks: bool = True) -> int:
        """Plays `count` sequences of at most `length` steps, and returns how many passed."""
        os.environ.setdefault("HYPOTHESIS_STORAGE_DIRECTORY", str(harness.dependencies.CACHE / "hypothesis-data"))
        import hypothesis
        from hypothesis import Phase
        from hypothesis import strategies as st

        def arguments(name: str) -> Any:
            choices = {key: st.sampled_from(values) for key, values in getattr(cls, name).choices.items()}
            return st.tuples(st.just(name), st.fixed_dictionaries(choices))

        # Short sequences find little, and cost a whole start. So all have one length, and shrink to gaps.
        names = [name for name, method in vars(cls).items() for _ in range(getattr(method, "weight", 0))]
        places = st.sampled_from([None, *names]).flatmap(lambda name: arguments(name) if name else st.none())
        sequences = st.lists(places, min_size=length, max_size=length).map(lambda drawn: list(filter(None, drawn)))
        passed = 0

        @hypothesis.seed(seed)
        @hypothesis.settings(
            max_examples=count, deadline=None, database=None, derandomize=False, report_multiple_bugs=False,
            suppress_health_check=list(hypothesis.HealthCheck),
            phases=[Phase.generate, Phase.shrink] if shrinks else [Phase.generate],
        )
        @hypothesis.given(layout=st.sampled_from(layouts), steps=sequences)
        def sequence(layout: str, steps: list[Step]) -> None:
            nonlocal passed
            hypothesis.assume(steps)
            try:
                cls.play(layout, steps)
            except Exception as error:
                print(f"FAILED: {cls.__name__}.play({layout!r}, {steps})\n  {error}", flush=True)
                raise
            passed += 1

        print(f"seed {seed}", flush=True)
        sequence()
        return passed

    @classmethod
    def run_campaign(cls, description: str | None) -> None:
        parser = argparse.ArgumentParser(description=description)
        parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="decides the sequences (random)")
        parser.add_argument("--count", type=int, default=100, help="the number of sequences (100)")
        parser.add_argument("--steps", type=int, default=12, help="the length of each (12)")
        parser.add_argument("--layout", choices=cls.layouts, help="only this kind of site")
        parser.add_argument("--no-shrink", action="store_true", help="stop at the first failure, without shortening it")
        options = parser.parse_args()
        if options.count < 1 or options.steps < 1:
            parser.error("--count and --steps must be at least 1")

        layouts = [options.layout] if options.layout else cls.layouts
        try:
            passed = cls.draw(layouts, options.seed, options.count, options.steps, not options.no_shrink)
        except ModuleNotFoundError as error:
            sys.exit(f"{error}; run Tests/Live/run --only-install")
        print(f"{passed} sequences passed")
