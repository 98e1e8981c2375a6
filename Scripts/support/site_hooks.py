"""MkDocs hooks that adapt the pages, which are written to be read in the repository."""

import os
import posixpath
import re
from typing import Any

from mkdocs.structure.files import File  # type: ignore[import-not-found]
from mkdocs.utils import get_relative_url  # type: ignore[import-not-found]

SOURCE_URL = os.environ.get("AVIARY_SOURCE_URL", "").rstrip("/")
# Without this file, the theme has the browser download Mermaid.
MERMAID = os.environ.get("AVIARY_MERMAID")
MERMAID_URL = "assets/mermaid.min.js"


def on_files(files: Any, config: Any) -> None:
    """Adds Mermaid, and an index of the decisions in place of the listing of their folder."""
    index = "# Decisions\n\n"
    for file in files.documentation_pages():
        if file.src_uri.startswith("decisions/"):
            index += f"- [{file.content_string.splitlines()[0].removeprefix('# ')}]({file.name}.md)\n"
    files.append(File.generated(config, "decisions/index.md", content=index))
    if MERMAID:
        files.append(File.generated(config, MERMAID_URL, abs_src_path=MERMAID))


def on_page_markdown(markdown: str, page: Any, **_: object) -> str:
    def rewrite(link: re.Match[str]) -> str:
        text, target, anchor = link.groups()
        path = posixpath.normpath(posixpath.join("docs", posixpath.dirname(page.file.src_uri), target))
        if path == "docs/decisions":
            return f"[{text}]({target}/index.md)"
        if path.startswith("docs/"):
            return link[0]
        return f"[{text}]({SOURCE_URL}/{path}{anchor})" if SOURCE_URL else f"{text} (`{path}` in the repository)"

    # Unlike GitHub's Markdown, Python's needs a blank line where a comment ends a table.
    markdown = re.sub(r"(?ms)^<!--.*?-->$", "", markdown)
    return re.sub(r"\[([^][]*)\]\((?!\w+:)([^)#\s]+)([^)\s]*)\)", rewrite, markdown)


def on_page_content(html: str, page: Any, **_: object) -> str:
    if MERMAID and 'class="mermaid"' in html:
        return f'{html}<script src="{get_relative_url(MERMAID_URL, page.url)}"></script>'
    return html
