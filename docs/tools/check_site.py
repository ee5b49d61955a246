"""Check llms.txt and the pages' Markdown in a built site. Zensical checks only the HTML. scripts/site.sh runs this."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

from prepare_site import DOCS, PAGE_LINK, SITE_URL

CODE = re.compile(r"(`+).+?\1", re.DOTALL)
LINK = re.compile(r"\]\(([^)#\s]+)")
LLMS_FORMAT = re.compile(r"# .+\n\n> .+\n\n(?:[^#\n].*\n)+(?:\n## .+\n\n(?:- \[[^]]+\]\(\S+\): .+\n)+)+")


def broken_links(site: Path, file: Path) -> Iterator[str]:
    for link in LINK.findall(CODE.sub("", file.read_text())):
        if link.startswith(SITE_URL):
            target = site / link.removeprefix(SITE_URL)
        elif ":" in link:
            continue
        else:
            target = (file.parent / link).resolve()
        if not target.is_file() or not target.is_relative_to(site):
            yield f"{file.relative_to(site)} links to {link}, which the site does not have"


def index_problems(site: Path) -> Iterator[str]:
    text = (site / "llms.txt").read_text()
    if not LLMS_FORMAT.fullmatch(text):
        yield "llms.txt is not a title, a summary, a paragraph and lists of links; does each section of the index have a table?"
    for _, path in PAGE_LINK.findall((DOCS / "README.md").read_text()):
        if f"]({SITE_URL}{path})" not in text:
            yield f"llms.txt does not list {path}"
    yield from broken_links(site, site / "llms.txt")


def page_problems(site: Path, path: Path) -> Iterator[str]:
    directory = site / (path.parent if path.name == "README.md" else path.with_suffix(""))
    html = (directory / "index.html").read_text()
    for relation, want in [('alternate" type="text/markdown', site / path), ("describedby", site / "llms.txt")]:
        link = re.search(f'<link rel="{relation}" href="([^"]+)"', html)
        if not link or (directory / link[1]).resolve() != want:
            yield f"the HTML of {path} does not link to {want.relative_to(site)}"
    yield from broken_links(site, site / path)


def main(site: Path) -> None:
    problems = list(index_problems(site))
    for page in DOCS.rglob("*.md"):
        problems += page_problems(site, page.relative_to(DOCS))
    if problems:
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve())
