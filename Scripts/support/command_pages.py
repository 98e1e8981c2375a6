"""Writes the site's command reference in Markdown, from the help of the built program."""

import dataclasses
import pathlib
import re
import textwrap
from collections.abc import Iterable

import program_help
from program_help import Argument, Block, Command, Program, ShellCommand

ROOT = pathlib.Path(__file__).resolve().parents[2]
# On the site. Links are written as if this folder were in docs/.
FOLDER = "commands/"
INDEX = "index.md"
SHELL_PAGE = "shell-commands.md"
SHELL_TITLE = "Commands inside the shell"
# A paragraph that begins with these words gets a heading. The words of the last two repeat it, and are dropped.
SECTIONS = {"JSON output": r"(?=With --json\b)", "Examples": r"Examples?:\s*", "Exit status": r"Exit status:\s*"}
# Everything else in a help text is plain text.
MARKED = re.compile(
    r"`(?P<code>[^`]+)`"
    r"|(?<![\w/.-])(?P<link>(?P<page>(?:[\w-]+/)*[a-z][a-z-]*\.md)(?P<anchor>#[\w-]+)?)\b"
    r"|(?<![\w-])(?P<option>--[a-z]+(?:-[a-z0-9]+)*)")

# MkDocs's form of a sidebar: each entry maps a title to a page, or to further entries.
Sidebar = list[dict[str, "str | Sidebar"]]


@dataclasses.dataclass(frozen=True)
class Reference:
    # The Markdown of each page, by its path on the site.
    pages: dict[str, str]
    sidebar: Sidebar


def reference(program: Program) -> Reference:
    root = program_help.read(program)
    pages = {file_name(command): page(command, program_help.usage(program, command)) for command in root.walk()}
    pages[INDEX] = index(root, program_help.groups(program))
    pages[SHELL_PAGE] = shell_page(program_help.shell_commands(program))

    sidebar: Sidebar = [{"All commands": FOLDER + INDEX}, {root.name: FOLDER + file_name(root)}]
    for command in sorted(root.subcommands, key=lambda each: each.name):
        entries: Sidebar = [{each.name: FOLDER + file_name(each)} for each in command.walk()]
        if command.name == "aviary shell":
            entries.append({SHELL_TITLE: FOLDER + SHELL_PAGE})
        sidebar.append({command.name: entries} if len(entries) > 1 else entries[0])
    return Reference({FOLDER + name: markdown for name, markdown in pages.items()}, sidebar)


def file_name(command: Command) -> str:
    return "-".join(command.words) + ".md"


# Pages


def index(root: Command, groups: dict[str, list[str]]) -> str:
    parts = ["# Command reference",
             f"These pages contain the help of {link(root)} and its commands, which `--help` prints too. See also the "
             f"[commands inside the shell]({SHELL_PAGE}), such as `ls` and `create`."]
    headings = {name: heading for heading, names in groups.items() for name in names}
    grouped: dict[str, list[Command]] = {}
    for command in root.subcommands:
        grouped.setdefault(headings.get(command.words[-1], "Other commands"), []).extend(command.walk())
    for heading, commands in grouped.items():
        parts += [f"## {heading}", command_table(commands)]
    return joined(parts)


def page(command: Command, usage: list[str]) -> str:
    sections = discussion(command.discussion)
    parts = [f"# {command.name}", inline(command.abstract), "## Usage", code_block("\n".join(usage), "usage")]
    if command.name == "aviary shell":
        parts.append(f"See also the [commands inside the shell]({SHELL_PAGE}).")
    if len(command.words) > 2:
        parent = dataclasses.replace(command, words=command.words[:-1])
        parts.append(f"See also {link(parent)}, for what its commands have in common.")

    subcommands = [command_table(command.subcommands)] if command.subcommands else []
    if command.default_subcommand:
        subcommands.append(f"The default command is {code(command.default_subcommand)}.")
    ordered = {"Description": sections["Description"], "Commands": subcommands, **argument_sections(command.arguments),
               **{heading: sections[heading] for heading in SECTIONS}}
    for heading, content in ordered.items():
        parts += [f"## {heading}", *content] if content else []
    return joined(parts)


def shell_page(commands: list[ShellCommand]) -> str:
    parts = [f"# {SHELL_TITLE}",
             "Type these commands in [`aviary shell`](aviary-shell.md), or pass one as its arguments, as in "
             "`aviary shell ls /`. Each also takes `--json` and `--table`. In the shell, `help COMMAND` prints the "
             "same text."]
    for command in commands:
        parts += [f"## {command.name}", inline(command.abstract), code_block(command.usage, "usage")]
        parts += [definitions(command.options, "{}")] if command.options else []
    return joined(parts)


# Parts of a page


def discussion(text: str) -> dict[str, list[str]]:
    """The Markdown of each block, by heading. Indented lines stay with the paragraph that introduces them."""
    sections: dict[str, list[str]] = {heading: [] for heading in ("Description", *SECTIONS)}
    heading = "Description"
    for block in program_help.blocks(text):
        if block.is_literal:
            sections[heading].append(code_block(textwrap.dedent(block.text), "literal"))
            # A code block cannot contain links.
            links = [marked(match) for match in MARKED.finditer(block.text) if match["link"]]
            sections[heading] += [f"See {', '.join(links)}."] if links else []
            continue
        heading, rest = section(block)
        if rest:
            sections[heading] += exit_statuses(rest) if heading == "Exit status" else [inline(rest)]
    return sections


def section(paragraph: Block) -> tuple[str, str]:
    """The paragraph's heading, and the text to show below it."""
    for heading, opening in SECTIONS.items():
        if match := re.match(opening, paragraph.text):
            return heading, paragraph.text[match.end():]
    return "Description", paragraph.text


def exit_statuses(text: str) -> list[str]:
    """A table for a sentence such as "0 success; 2 wrong usage.", and then the other sentences."""
    sentence, *rest = re.split(r"(?<=\.)\s+", text, maxsplit=1)
    rows = []
    for clause in re.split(r";\s+(?=\d+ )", sentence.removesuffix(".")):
        status, _, meaning = clause.partition(" ")
        rows.append((status, inline(meaning)) if status.isdecimal() else ("other", inline(clause)))
    return [table(("status", "meaning"), rows), *map(inline, rest)]


def argument_sections(arguments: Iterable[Argument]) -> dict[str, list[str]]:
    grouped: dict[str, list[Argument]] = {"Arguments": [], "Options": []}
    for argument in arguments:
        heading = "Options" if argument.names else "Arguments"
        grouped.setdefault(f"{heading}: {argument.section}" if argument.section else heading, []).append(argument)
    return {heading: [definitions(members, "<{}>")] for heading, members in grouped.items() if members}


def definitions(arguments: Iterable[Argument], placeholder: str) -> str:
    """A definition list, which unlike a table fits a phone. `placeholder` formats the name of a value."""
    entries: dict[str, str] = {}
    for argument in arguments:
        term = f"{', '.join(argument.names)} {placeholder.format(argument.value) if argument.value else ''}".strip()
        term += " ..." if argument.is_repeating else ""
        # A flag and its inverse share one description.
        if (flag := term.replace("--no-", "--", 1)) != term and flag in entries:
            entries[f"{flag}/{term}"] = entries.pop(flag)
        else:
            entries[term] = argument.description
    return "\n\n".join(f"{code(term)}\n:   {inline(text) or '&nbsp;'}" for term, text in entries.items())


def command_table(commands: Iterable[Command]) -> str:
    return table(("command", "purpose"), [(link(command), inline(command.abstract)) for command in commands])


# Markdown


def inline(text: str) -> str:
    """Help text as one line of Markdown, with its commands and options as code, and its pages as links."""
    text = " ".join(text.split())
    parts, position = [], 0
    for match in MARKED.finditer(text):
        parts += [escaped(text[position:match.start()]), marked(match)]
        position = match.end()
    line = "".join(parts) + escaped(text[position:])
    # At the start of a line, these would begin a list or a definition.
    return re.sub(r"^(\d*)([-+:.])", lambda start: f"{start[1]}&#{ord(start[2])};", line)


def marked(match: re.Match[str]) -> str:
    if not match["link"]:
        return code(match["code"] or match["option"])
    path = match["page"] if "/" in match["page"] else f"docs/{match['page']}"
    # A missing page of docs/ becomes a link too, so that MkDocs reports it.
    if match["page"].startswith("docs/") or (ROOT / path).exists():
        return f"[{escaped(match['link'])}](../../{path}{match['anchor'] or ''})"
    return escaped(match["link"])


def escaped(text: str) -> str:
    return re.sub(r"[][\\`*_<>&|#{}]", lambda character: f"&#{ord(character[0])};", text)


def code(text: str) -> str:
    return f"`{text}`"


def code_block(text: str, style: str) -> str:
    return f"``` {{ .text .{style} }}\n{text}\n```"


def link(command: Command) -> str:
    return f"[{code(command.name)}]({file_name(command)})"


def table(header: tuple[str, str], rows: list[tuple[str, str]]) -> str:
    return "\n".join(f"| {left} | {right} |" for left, right in [header, ("---", "---"), *rows])


def joined(parts: list[str]) -> str:
    return "\n\n".join(parts) + "\n"
