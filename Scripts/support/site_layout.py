"""Prepares the tables and the inline code of a rendered page, so that site.css can fit them to the screen."""

import html
import itertools
import re

# A name in code that is longer than this may break after its punctuation.
LONGEST_UNBROKEN_NAME = 24
# A table of three or more columns with a longer cell than this has prose, and no room for it on a phone.
LONGEST_SHORT_CELL = 50


def fitted(page: str) -> str:
    def code(match: re.Match[str]) -> str:
        return match[0] if match[1] is None else f"<code>{re.sub(r'[^ ]+', with_breaks, match[1])}</code>"

    page = re.sub(r"(?s)<pre\b.*?</pre>|<code>([^<]*)</code>", code, page)
    return re.sub(r"(?s)<table>.*?</table>", lambda table: with_labels(table[0]), page)


def text(markup: str) -> str:
    return html.unescape(re.sub(r"<[^>]*>", "", markup))


def with_breaks(word: re.Match[str]) -> str:
    """Marks where a word of code may break. Unlike invisible characters, the marks are not copied with it."""
    if len(html.unescape(word[0])) > LONGEST_UNBROKEN_NAME:
        return re.sub(r"(?<=\w[._/:=,])(?=\w)|(?<=[]\w])(?=\[)", "<wbr>", word[0])
    return f'<span class="option">{word[0]}</span>' if word[0].startswith("-") else word[0]


def with_labels(table: str) -> str:
    """Gives each cell its column's heading, if a phone should show the cells of a row below each other."""
    headings = [text(heading) for heading in re.findall(r"(?s)<th\b[^>]*>(.*?)</th>", table)]
    cells = re.findall(r"(?s)<td\b[^>]*>(.*?)</td>", table)
    if len(headings) < 3 or all(len(text(cell)) <= LONGEST_SHORT_CELL for cell in cells):
        return table
    labels = itertools.cycle(headings)
    table = re.sub(r"<td\b", lambda _: f'<td data-label="{html.escape(next(labels))}"', table)
    # The theme styles only tables without a class.
    return table.replace("<table>", "<table data-stacks>", 1)
