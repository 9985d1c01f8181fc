"""Adapt the manual, which is written to be read in the repository, to MkDocs."""

from __future__ import annotations

import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[1]
DOCS = ROOT / "docs"
PARENT_LINK = re.compile(r"\]\((?P<path>\.\./[^)#]+)(#[^)]*)?\)")
TEST_OPTIONS = re.compile(r"^( *```\w+) .*$", re.MULTILINE)  # such as "```yaml file=x.yaml"
TEST_COMMENT = re.compile(r"<!--.*?-->", re.DOTALL)


def on_config(config: MkDocsConfig) -> None:
    """Take the navigation from the manual's index, which lists every page under its audience."""
    pages = config.nav = ["README.md"]
    for line in (DOCS / "README.md").read_text(encoding="utf-8").splitlines():
        if item := re.match(r"- \[(?P<title>.+?)\]\((?P<path>.+?)\)", line):
            pages.append({item["title"]: item["path"]})
        elif heading := re.fullmatch(r"(\w[\w ]*):", line):
            pages = []
            config.nav.append({heading[1]: pages})


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """Remove the annotations for tests, and publish linked files from outside the manual as plain text."""
    directory = (DOCS / page.file.src_uri).parent

    def publish(link: re.Match[str]) -> str:
        target = (directory / link["path"]).resolve()
        if target.is_relative_to(DOCS) or not target.is_file():
            return link[0]
        copy = f"repository/{target.relative_to(ROOT).as_posix()}.txt"
        if files.get_file_from_path(copy) is None:
            files.append(File.generated(config, copy, abs_src_path=str(target)))
        return f"]({Path(os.path.relpath(DOCS / copy, directory)).as_posix()})"

    without_tests = TEST_OPTIONS.sub(r"\1", TEST_COMMENT.sub("", markdown))
    return PARENT_LINK.sub(publish, without_tests)
