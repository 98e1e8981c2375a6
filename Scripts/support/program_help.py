"""Reads the help of the built program, for the man pages and the site."""

import dataclasses
import itertools
import json
import os
import pathlib
import re
import subprocess
from collections.abc import Iterator
from typing import Any

Program = str | pathlib.Path


@dataclasses.dataclass(frozen=True)
class Argument:
    """A positional argument, which has no names; a flag, which has no value; or an option, which has both."""

    names: tuple[str, ...]
    value: str
    abstract: str
    discussion: str = ""
    preferred_name: str = ""
    # The heading under which the help lists it, if it has one of its own.
    section: str = ""
    choices: tuple[str, ...] = ()
    default: str = ""
    is_optional: bool = True
    is_repeating: bool = False

    @property
    def is_universal(self) -> bool:
        """Whether every command has it."""
        return self.preferred_name in ("--help", "--version")

    @property
    def description(self) -> str:
        notes = [f"values: {', '.join(self.choices)}"] if self.choices else []
        notes += [f"default: {self.default}"] if self.default else []
        return " ".join(filter(None, [self.abstract, self.discussion, f"({'; '.join(notes)})" if notes else ""]))


@dataclasses.dataclass(frozen=True)
class Command:
    # As typed, such as ("aviary", "data", "verify").
    words: tuple[str, ...]
    abstract: str
    discussion: str
    arguments: tuple[Argument, ...]
    subcommands: tuple["Command", ...]
    default_subcommand: str = ""

    @property
    def name(self) -> str:
        return " ".join(self.words)

    def walk(self) -> Iterator["Command"]:
        """This command, and all below it."""
        yield self
        for command in self.subcommands:
            yield from command.walk()


@dataclasses.dataclass(frozen=True)
class ShellCommand:
    name: str
    usage: str
    abstract: str
    options: tuple[Argument, ...]


@dataclasses.dataclass(frozen=True)
class Block:
    """A paragraph of a discussion, or lines that are indented and must stay as they are."""

    text: str
    is_literal: bool


def output(program: Program, *words: str) -> str:
    # Variables such as AVIARY_CLIENT_DIR or COLUMNS must not change the text.
    environment = {name: value for name, value in os.environ.items() if name in ("PATH", "LD_LIBRARY_PATH")}
    return subprocess.check_output([program, *words], stdin=subprocess.DEVNULL, encoding="utf-8",
                                   env=environment | {"COLUMNS": "1000"})


def read(program: Program) -> Command:
    """The program's commands and arguments, without the hidden ones."""
    return parse_command(json.loads(output(program, "--experimental-dump-help"))["command"])


def parse_command(dump: dict[str, Any]) -> Command:
    def shown(key: str) -> list[dict[str, Any]]:
        return [each for each in dump.get(key, []) if each.get("shouldDisplay", True)]

    return Command(
        words=(*dump.get("superCommands", []), dump["commandName"]),
        abstract=dump.get("abstract", ""),
        discussion=dump.get("discussion", ""),
        arguments=tuple(map(parse_argument, shown("arguments"))),
        subcommands=tuple(parse_command(each) for each in shown("subcommands") if each["commandName"] != "help"),
        default_subcommand=dump.get("defaultSubcommand", ""))


def parse_argument(dump: dict[str, Any]) -> Argument:
    def spelled(name: dict[str, str]) -> str:
        return ("--" if name["kind"] == "long" else "-") + name["name"]

    return Argument(
        names=tuple(map(spelled, dump.get("names", []))),
        value="" if dump["kind"] == "flag" else dump["valueName"],
        abstract=dump.get("abstract", ""),
        discussion=dump.get("discussion", ""),
        preferred_name=spelled(dump["preferredName"]) if "preferredName" in dump else "",
        section=dump.get("sectionTitle", ""),
        choices=tuple(dump.get("allValues", [])),
        default=dump.get("defaultValue", ""),
        is_optional=dump["isOptional"],
        is_repeating=dump["isRepeating"])


def usage(program: Program, command: Command) -> list[str]:
    """The forms of the command. Only `--help` has them: the JSON lacks those that a command words itself."""
    text = output(program, *command.words[1:], "--help")
    return [line.strip() for line in text.partition("\nUSAGE:")[2].partition("\n\n")[0].strip().splitlines()]


def groups(program: Program) -> dict[str, list[str]]:
    """The names of the top-level commands, under their headings in `--help`."""
    found = re.findall(r"(?m)^(.+) SUBCOMMANDS:\n((?:  .*\n)+)", output(program, "--help"))
    return {heading.capitalize(): re.findall(r"(?m)^  ([\w-]+)", lines) for heading, lines in found}


def shell_commands(program: Program) -> list[ShellCommand]:
    """The commands of `aviary shell`, whose `help` connects to no server."""
    def help_text(*words: str) -> str:
        return output(program, "shell", "--quiet", "help", *words)

    overview = help_text().partition("\n\n")[0]
    return [parse_shell_command(help_text(line.split()[0])) for line in overview.splitlines()]


def parse_shell_command(text: str) -> ShellCommand:
    first, abstract, *lines = text.splitlines()
    options = []
    for line in lines:
        match = re.fullmatch(r"  (-\S+)(?: (\S+))?  +(.*)", line)
        if not match:
            raise ValueError(f"the shell's help for `{first}` has a line that is not an option: {line}")
        options.append(Argument(names=(match[1],), value=match[2] or "", abstract=match[3]))
    return ShellCommand(first.split()[0], first.strip(), abstract, tuple(options))


def blocks(discussion: str) -> list[Block]:
    is_literal = False

    def classify(line: str) -> bool:
        """An empty line belongs to the line before it."""
        nonlocal is_literal
        if line:
            is_literal = line.startswith("  ")
        return is_literal

    found = []
    for literal, lines in itertools.groupby(discussion.strip("\n").splitlines(), classify):
        text = "\n".join(lines).strip("\n")
        found += [Block(part, literal) for part in ([text] if literal else re.split(r"\n\n+", text))]
    return found
