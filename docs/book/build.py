"""Builds the manual with mdBook, and fails on a dead link. `make book` runs it.

The pages are written for a code host, so they lie all over the repository and link to
source files. mdBook wants them below one folder. So they are copied there, and a link
that leads out of the book is pointed at the code.

usage: build.py TARGET_FOLDER [SOURCE_URL]
"""

import os
import re
import shutil
import subprocess
import sys
from functools import cache
from html import escape
from pathlib import Path
from urllib.parse import unquote

ROOT = Path(__file__).resolve().parents[2]
SUMMARY = ROOT / "docs/SUMMARY.md"
# Code is matched too, so that what looks like a link inside of it stays as it is.
LINK = re.compile(r'```.*?```|`[^`\n]*`|(\]\(|<img src=")([^)"\s]+)', re.DOTALL)
LAB = re.compile(r"<!-- from: labs/output.txt -->\n```text\n(.*?)```", re.DOTALL)
# A line of two headings, and the lines of the results under them.
COLUMNS = re.compile(r"^(  \S.*?  +)\S.*\n  [✓✗].*\n(?:  .*\n)*", re.MULTILINE)
PICTURES = {".png", ".svg"}


class Book:
    def __init__(self, target: Path, source_url: str) -> None:
        self.rustdoc = target / "doc"
        self.folder = target / "book"
        self.source_url = source_url.rstrip("/")
        names = re.findall(r"\]\(([^)]+)\)", SUMMARY.read_text("utf-8"))
        self.pages = [(SUMMARY.parent / name).resolve() for name in names]
        self.problems: list[str] = []

    def copy_pages(self) -> None:
        for page in self.pages:
            self.copy_page(page)
        summary = re.sub(
            r"(?<=\]\()[^)]+",
            lambda name: os.path.relpath(SUMMARY.parent / name[0], ROOT),
            SUMMARY.read_text("utf-8"),
        )
        (self.folder / "src/SUMMARY.md").write_text(summary, "utf-8")
        for page in set(SUMMARY.parent.rglob("*.md")) - {*self.pages, SUMMARY}:
            self.problems.append(f"{page.relative_to(ROOT)} is not in docs/SUMMARY.md")

    def copy_page(self, page: Path) -> None:
        text = LINK.sub(
            lambda link: link[1] + self.address(page, link[2]) if link[1] else link[0],
            page.read_text("utf-8"),
        )
        text = LAB.sub(lambda block: lab_as_html(block[1]), text)
        if re.search("✗[^<\n]*✓", text):
            self.problems.append(
                f"{page.relative_to(ROOT)}: a lab's columns are not split"
            )
        if page.parent.parent == ROOT / "libs":
            api = f"[API reference]({rustdoc_of(page)})"
            text = text.replace("\n", f"\n\n{api}\n", 1)
        self.place_of(page).write_text(text, "utf-8")

    def address(self, page: Path, link: str) -> str:
        """Where a link of `page` leads in the book."""
        if "://" in link or link.startswith("#"):
            return link
        if "::" in link:
            # A path of Rust, which only rustdoc resolves.
            return f"{rustdoc_of(page)}?search={link}"
        name, mark, anchor = link.partition("#")
        file = (page.parent / name).resolve()
        if file / "README.md" in self.pages:
            file /= "README.md"
        if not file.exists():
            self.problems.append(f"{page.relative_to(ROOT)}: {link} does not exist")
        elif file.suffix in PICTURES:
            shutil.copy(file, self.place_of(file))
        elif file not in self.pages:
            return f"{self.source_url}/{file.relative_to(ROOT)}{mark}{anchor}"
        return os.path.relpath(file, page.parent) + mark + anchor

    def place_of(self, file: Path) -> Path:
        place = self.folder / "src" / file.relative_to(ROOT)
        place.parent.mkdir(parents=True, exist_ok=True)
        return place

    def render(self) -> None:
        for name in ("book.toml", "book.css"):
            shutil.copy(Path(__file__).with_name(name), self.folder)
        subprocess.run(["mdbook-mermaid", "install", self.folder], check=True)
        # The plugin looks for the themes' buttons under the ids of mdBook 0.4.
        script = self.folder / "mermaid-init.js"
        mended = read(script).replace("ById(", "ById('mdbook-theme-' + ")
        script.write_text(mended, "utf-8")
        subprocess.run(["mdbook", "build", self.folder], check=True)
        shutil.copytree(self.rustdoc, self.folder / "html/api")
        # mdBook copies the first page there, where its relative links would be wrong.
        redirect = '<meta http-equiv="refresh" content="0; url=docs/README.html">'
        start = f'<!doctype html><html lang="en"><title>Tercet</title>{redirect}'
        (self.folder / "html/index.html").write_text(start, "utf-8")

    def check_links(self) -> None:
        """In the rendered pages, because only they have the headings' anchors."""
        for page in self.pages:
            name = page.relative_to(ROOT)
            html = self.folder / "html" / name.with_suffix(".html")
            for link in re.findall(r' (?:href|src)="([^"]+)"', read(html)):
                if "://" in link:
                    continue
                path, _, anchor = unquote(link).partition("#")
                file = html.parent / path.partition("?")[0] if path else html
                if not file.exists() or (anchor and f'id="{anchor}"' not in read(file)):
                    self.problems.append(f"{name}: {link} leads nowhere")


def lab_as_html(output: str) -> str:
    """A lab prints its results in two columns, which are too wide for a phone."""
    html, end = "", 0
    for columns in COLUMNS.finditer(output):
        html += paragraph(output[end : columns.start()])
        middle, end = len(columns[1]), columns.end()
        for side in (slice(middle), slice(middle, None)):
            heading, *result = (line[side] for line in columns[0].splitlines())
            html += f"<div><b>{escape(heading)}</b>{paragraph(' '.join(result))}</div>"
    return f'<div class="lab">{html}{paragraph(output[end:])}</div>'


def paragraph(text: str) -> str:
    return f"<p>{escape(' '.join(text.split()))}</p>" if text.strip() else ""


def rustdoc_of(readme: Path) -> str:
    crate = "tercet_" + readme.parent.name.replace("-", "_")
    return f"../../api/{crate}/index.html"


@cache
def read(file: Path) -> str:
    return file.read_text("utf-8")


def main(target: str, source_url: str = ROOT.as_uri()) -> None:
    book = Book(Path(target).resolve(), source_url)
    shutil.rmtree(book.folder, ignore_errors=True)
    book.copy_pages()
    book.render()
    book.check_links()
    if book.problems:
        sys.exit("\n".join(sorted(set(book.problems))))
    print(f"{len(book.pages)} pages: open {book.folder / 'html/index.html'}")


if __name__ == "__main__":
    main(*sys.argv[1:])
