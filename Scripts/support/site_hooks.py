"""MkDocs hooks that adapt the pages, which are written to be read in the repository."""

import os
import pathlib
import posixpath
import re
from typing import Any

from mkdocs.structure.files import File  # type: ignore[import-not-found]
from mkdocs.utils import get_relative_url  # type: ignore[import-not-found]

ROOT = pathlib.Path(__file__).resolve().parents[2]
# The pages outside docs/ that the site includes. They keep their paths, below this folder.
INCLUDED_FOLDER = "repository/"
INCLUDED_PATTERNS = ("*.md", "Benchmarks/*.md", "Examples/*.md", "Examples/[A-Z]*/**/*.md", "Sources/*/*.docc/*.md",
                     "Packaging/*.md", "Scripts/*.md", "Tests/*.md", "Tests/Live/*.md", "Tests/Conformance/*.md",
                     "Design/*.md", "Sources/Zab/*.md")
INCLUDED = {str(path.relative_to(ROOT)) for pattern in INCLUDED_PATTERNS for path in ROOT.glob(pattern)}
DECISIONS_INDEX = INCLUDED_FOLDER + "Design/index.md"
SOURCE_URL = os.environ.get("AVIARY_SOURCE_URL", "").rstrip("/")
# Without this file, the theme has the browser download Mermaid.
MERMAID = os.environ.get("AVIARY_MERMAID")
MERMAID_URL = "assets/mermaid.min.js"
# The theme would break the names of alerts and keys in the middle of a word.
STYLE = ".md-typeset td code { word-break: normal; }"


def title(markdown: str) -> str:
    return markdown.splitlines()[0].removeprefix("# ")


def on_files(files: Any, config: Any) -> None:
    """Adds the included pages, Mermaid, and an index of the decisions in place of the listing of their folder."""
    index = "# Decisions\n\n"
    for decision in sorted(ROOT.glob("Design/*.md")):
        index += f"- [{title(decision.read_text())}]({decision.name})\n"
    files.append(File.generated(config, DECISIONS_INDEX, content=index))
    for path in sorted(INCLUDED):
        files.append(File.generated(config, INCLUDED_FOLDER + path, abs_src_path=str(ROOT / path)))
    files.append(File.generated(config, "assets/site.css", content=STYLE))
    if MERMAID:
        files.append(File.generated(config, MERMAID_URL, abs_src_path=MERMAID))


def site_path(path: str) -> str | None:
    """Where a file of the repository is on the site."""
    if path == "Design":
        return DECISIONS_INDEX
    if path.startswith("docs/"):
        return path.removeprefix("docs/")
    return next((INCLUDED_FOLDER + page for page in (path, f"{path}/README.md") if page in INCLUDED), None)


def without_docc(markdown: str, catalog: pathlib.Path) -> str:
    """Turns DocC's links to articles into Markdown links, and those to symbols into code."""
    def article(link: re.Match[str]) -> str:
        return f"[{title((catalog / f'{link[1]}.md').read_text())}]({link[1]}.md)"

    markdown = re.sub(r"<doc:(\w+)>", article, markdown)
    return re.sub(r"(?<!`)``([^`\s]+)``", lambda symbol: f"`{symbol[1].replace('/', '.')}`", markdown)


def on_page_markdown(markdown: str, page: Any, **_: object) -> str:
    uri = page.file.src_uri
    folder = posixpath.dirname(uri.removeprefix(INCLUDED_FOLDER) if uri.startswith(INCLUDED_FOLDER) else f"docs/{uri}")

    def rewrite(link: re.Match[str]) -> str:
        text, target, anchor = link.groups()
        path = posixpath.normpath(posixpath.join(folder, target))
        if on_site := site_path(path):
            return f"[{text}]({posixpath.relpath(on_site, posixpath.dirname(uri) or '.')}{anchor})"
        if not (ROOT / path).exists():
            # Either Swift code such as [UInt8](text), or a broken link that MkDocs will report.
            return link[0]
        return f"[{text}]({SOURCE_URL}/{path}{anchor})" if SOURCE_URL else f"{text} (`{path}` in the repository)"

    if folder.endswith(".docc"):
        markdown = without_docc(markdown, ROOT / folder)
    # Unlike GitHub's Markdown, Python's needs a blank line where a comment ends a table.
    markdown = re.sub(r"(?ms)^<!--.*?-->$", "", markdown)
    return re.sub(r"\[([^][]*)\]\((?!\w+:)([^)#\s]+)([^)\s]*)\)", rewrite, markdown)


def on_page_content(html: str, page: Any, **_: object) -> str:
    if MERMAID and 'class="mermaid"' in html:
        return f'{html}<script src="{get_relative_url(MERMAID_URL, page.url)}"></script>'
    return html
