"""Prepare the site in a directory. scripts/site.sh runs this.

Zensical gets docs and its configuration. The files in plain go into the site unchanged: llms.txt and each page's Markdown.
"""

import json
import re
import shutil
import sys
from collections.abc import Iterator
from pathlib import Path

DOCS = Path(__file__).resolve().parents[1]
TOOLS = DOCS / "tools"
SOURCE_URL = "https://github.com/parleychat/parley/blob/main"
SITE_URL = re.findall(r"^site_url: (\S+)", (TOOLS / "site.yml").read_text(), re.MULTILINE)[0]
LLMS_PREFACE = f"""# Parley

> Parley is an open-source chat server for your app: one binary that stores and delivers your users' messages.

Read [Parley in one page]({SITE_URL}start/one-page.md) first. It has the model of the API, its traps, a chat page and a bot.
The [OpenAPI file]({SITE_URL}openapi.json) describes every REST route.
"""
# Code is matched first, so that a link inside it is left alone.
CODE_OR_LINK = re.compile(r"(`+).+?\1|\]\((?P<path>[^):#\s]+)(?P<anchor>#[^)]*)?\)", re.DOTALL)
PAGE_LINK = re.compile(r"\[([^]]+)\]\(([\w/-]+\.md)\)")
FENCE_OR_ITEM = re.compile(r"^```(?s:.*?)^```|^(?P<marker>- |\d+\. ).*\n(?:\n*  .*\n)*", re.MULTILINE)
TABLE_ROW = re.compile(r"^\|.*", re.MULTILINE)

Navigation = list["str | dict[str, str | Navigation]"]


def rewrite_links(page: Path) -> str:
    """Return a page's text, with links to GitHub for the files that the site does not have."""

    def rewrite(match: re.Match[str]) -> str:
        if not match["path"]:
            return match[0]
        target = (page.parent / match["path"]).resolve()
        if not target.exists():
            sys.exit(f"{page} links to {match['path']}, which does not exist")
        if target.is_file() and target.is_relative_to(DOCS) and not target.is_relative_to(TOOLS):
            return match[0]
        return f"]({SOURCE_URL}/{target.relative_to(DOCS.parent)}{match['anchor'] or ''})"

    return CODE_OR_LINK.sub(rewrite, page.read_text())


def adapt_markdown(text: str) -> str:
    """Rewrite what Zensical would show differently from GitHub: blocks in a list's item, and pipes in a table's code."""

    def indent_item(match: re.Match[str]) -> str:
        if not match["marker"]:
            return match[0]
        item = match[0].replace("\n" + " " * len(match["marker"]), "\n    ")
        return item + "\n" if "\n\n" in item else item

    def unescape_pipes(row: re.Match[str]) -> str:
        return re.sub(r"(`+).+?\1", lambda code: code[0].replace(r"\|", "|"), row[0])

    return TABLE_ROW.sub(unescape_pipes, FENCE_OR_ITEM.sub(indent_item, text))


def pages_in(cell: str) -> Navigation:
    return [{title: path} for title, path in PAGE_LINK.findall(cell)]


def index_sections() -> Iterator[tuple[str, list[tuple[str, str]]]]:
    """Yield each heading of the index with the rows of its table. A row is a page and its topic, or a topic and its pages."""
    for section in (DOCS / "README.md").read_text().split("\n## ")[1:]:
        yield section.splitlines()[0], re.findall(r"^\| (.+) \| (.+) \|$", section, re.MULTILINE)


def navigation() -> Navigation:
    parts: Navigation = [{"Home": "README.md"}]
    for heading, rows in index_sections():
        entries: Navigation = []
        for first, second in rows:
            if pages_in(first):
                entries += pages_in(first)
            elif pages_in(second):
                entries.append({first: pages_in(second)})
        parts.append({heading: entries})
    return parts


def llms_txt() -> str:
    """Return the index in the format of llmstxt.org. The links are absolute, because the file is often read away from the site."""
    text = LLMS_PREFACE
    for heading, rows in index_sections():
        text += f"\n## {heading}\n\n"
        for first, second in rows:
            pages, topic = (first, second) if pages_in(first) else (second, first)
            note = re.sub(r"\[([^]]+)\]\([^)]+\)", r"\1", topic)
            for title, path in PAGE_LINK.findall(pages):
                text += f"- [{title}]({SITE_URL}{path}): {note}\n"
    return text


def main(work: Path) -> None:
    shutil.copytree(DOCS, work / "docs", ignore=shutil.ignore_patterns(TOOLS.name))
    shutil.copy(TOOLS / "site.css", work / "docs")
    shutil.copytree(TOOLS / "theme", work / "theme")
    for page in DOCS.rglob("*.md"):
        path = page.relative_to(DOCS)
        text = rewrite_links(page)
        (work / "docs" / path).write_text(f"---\nmarkdown_path: {path}\n---\n{adapt_markdown(text)}")
        (work / "plain" / path).parent.mkdir(parents=True, exist_ok=True)
        (work / "plain" / path).write_text(text)
    (work / "plain" / "llms.txt").write_text(llms_txt())
    (work / "mkdocs.yml").write_text(f"{(TOOLS / 'site.yml').read_text()}nav: {json.dumps(navigation())}\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
