"""Copy the manual into a directory for Zensical, with its configuration. scripts/site.sh runs this."""

import json
import re
import shutil
import sys
from pathlib import Path

DOCS = Path(__file__).resolve().parents[1]
TOOLS = DOCS / "tools"
SOURCE_URL = "https://github.com/parleychat/parley/blob/main"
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


def navigation() -> Navigation:
    """Read the index. A row of its tables is a page and its topic, or a topic and its pages."""
    parts: Navigation = [{"Home": "README.md"}]
    for section in (DOCS / "README.md").read_text().split("\n## ")[1:]:
        entries: Navigation = []
        for first, second in re.findall(r"^\| (.+) \| (.+) \|$", section, re.MULTILINE):
            if pages_in(first):
                entries += pages_in(first)
            elif pages_in(second):
                entries.append({first: pages_in(second)})
        parts.append({section.splitlines()[0]: entries})
    return parts


def main(work: Path) -> None:
    shutil.copytree(DOCS, work / "docs", ignore=shutil.ignore_patterns(TOOLS.name))
    shutil.copy(TOOLS / "site.css", work / "docs")
    for page in DOCS.rglob("*.md"):
        (work / "docs" / page.relative_to(DOCS)).write_text(adapt_markdown(rewrite_links(page)))
    (work / "mkdocs.yml").write_text(f"{(TOOLS / 'site.yml').read_text()}nav: {json.dumps(navigation())}\n")


if __name__ == "__main__":
    main(Path(sys.argv[1]))
