"""MkDocs hooks that add the command reference, and adapt the pages that are written to be read in the repository."""

import functools
import json
import os
import pathlib
import posixpath
import re
from typing import Any

from mkdocs.structure.files import File  # type: ignore[import-not-found]
from mkdocs.utils import get_relative_url  # type: ignore[import-not-found]

import command_pages
import site_layout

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
ASSETS = ("site.css", "site.js")
# The entry of mkdocs.yml's sidebar that stands for all pages of the command reference.
COMMANDS_INDEX = command_pages.FOLDER + command_pages.INDEX


@functools.cache
def commands() -> command_pages.Reference:
    """Scripts/site sets AVIARY_BIN."""
    return command_pages.reference(pathlib.Path(os.environ["AVIARY_BIN"], "aviary"))


def title(markdown: str) -> str:
    return markdown.splitlines()[0].removeprefix("# ")


def on_config(config: Any) -> None:
    config.nav[config.nav.index({"Commands": COMMANDS_INDEX})] = {"Commands": commands().sidebar}


def on_files(files: Any, config: Any) -> None:
    """Adds the included pages, the commands, Mermaid, and an index of the decisions in place of their folder."""
    index = "# Decisions\n\n"
    for decision in sorted(ROOT.glob("Design/*.md")):
        index += f"- [{title(decision.read_text())}]({decision.name})\n"
    files.append(File.generated(config, DECISIONS_INDEX, content=index))
    for path in sorted(INCLUDED):
        files.append(File.generated(config, INCLUDED_FOLDER + path, abs_src_path=str(ROOT / path)))
    for path, markdown in commands().pages.items():
        files.append(File.generated(config, path, content=markdown))
    for name in ASSETS:
        files.append(File.generated(config, f"assets/{name}", abs_src_path=str(ROOT / "Scripts/support" / name)))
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
    markdown = re.sub(r"\[([^][]*)\]\((?!\w+:)([^)#\s]+)([^)\s]*)\)", rewrite, markdown)
    # In the repository, the index has no page to link to.
    if uri == "README.md":
        markdown = markdown.replace("*command reference*", f"[command reference]({COMMANDS_INDEX})")
    return markdown


def on_page_content(html: str, page: Any, **_: object) -> str:
    if MERMAID and 'class="mermaid"' in html:
        return f'{html}<script src="{get_relative_url(MERMAID_URL, page.url)}"></script>'
    return html


def on_post_page(output: str, **_: object) -> str:
    """Runs after the search has indexed the page, so that names stay whole there."""
    return site_layout.fitted(output)


def on_post_build(config: Any) -> None:
    """Adds each section's options to the search index as single words, which site.js asks for."""
    path = pathlib.Path(config.site_dir, "search/search_index.json")
    index = json.loads(path.read_text(encoding="utf-8"))
    for section in index["docs"]:
        if options := dict.fromkeys(re.findall(r"(?<![\w-])--[a-z][\w-]*", section["text"])):
            section["text"] += "<p> " + " ".join(options).replace("-", "\N{NON-BREAKING HYPHEN}") + " </p>"
    path.write_text(json.dumps(index, separators=(",", ":")), encoding="utf-8")
