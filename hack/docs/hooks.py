"""Lets MkDocs build pages that are written for GitHub's Markdown. A warning fails the build."""

import logging
import re
from pathlib import Path

from pymdownx.slugs import slugify

log = logging.getLogger("mkdocs.hooks")

UPWARD_LINK = re.compile(r"\]\((\.\./[^)#\s]*)(#[^)\s]*)?\)")
LIST_MARKER = re.compile(r"(-|\d+\.) ")
HEADING = re.compile(r"^#+ (.+)", re.MULTILINE)
TABLE_CELL = re.compile(r"<td>.*?</td>")


def on_page_markdown(markdown, page, config, **_):
    # A search leads to the pages for users before those for contributors.
    boost = config.extra["search_boost"].get(page.file.src_uri.split("/")[0])
    if boost:
        page.meta["search"] = {"boost": boost}
    markdown = UPWARD_LINK.sub(lambda link: repository_link(link, page, config), markdown)
    return "\n".join(indent_lists(markdown.split("\n")))


def on_page_content(html, **_):
    """In a table, GitHub removes the backslash before a pipe even within code."""
    return TABLE_CELL.sub(lambda cell: cell[0].replace("\\|", "|"), html)


def repository_link(link, page, config):
    """Checks a link that leaves docs/, and points it to the repository."""
    docs = Path(config.docs_dir).resolve()
    target, anchor = (Path(page.file.abs_src_path).parent / link[1]).resolve(), link[2] or ""
    if target.is_relative_to(docs) or not target.is_relative_to(docs.parent) or not target.exists():
        return link[0]  # MkDocs resolves or reports it.
    if anchor and target.suffix == ".md":
        headings = HEADING.findall(target.read_text(encoding="utf-8"))
        if anchor[1:] not in (slugify(case="lower")(heading, "-") for heading in headings):
            log.warning("%s links to %s, which has no heading %s", page.file.src_uri, link[1], anchor)
    return f"]({config.extra['source_url']}/{target.relative_to(docs.parent)}{anchor})"


def indent_lists(lines):
    """GitHub indents an item's content by the width of its marker. Python-Markdown needs four spaces."""
    width, fenced = 0, False
    for line in lines:
        if line.startswith("```"):
            fenced = not fenced
        if width and line.startswith(" " * width):
            line = "    " + line[width:]
        elif line:
            marker = None if fenced else LIST_MARKER.match(line)
            width = marker.end() if marker else 0
        yield line
