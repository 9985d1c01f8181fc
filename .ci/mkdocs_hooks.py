"""Adapt the manual, which is written to be read in the repository, to MkDocs."""

import json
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
API_PAGE = "reference/python-api.md"
API_MODULE = re.compile(r"^## `(.+)`$", re.MULTILINE)
API_ENTRY = re.compile(r"^### `(?P<name>\w+)`\n\n(?P<body>.*?)(?=^##|\Z)", re.MULTILINE | re.DOTALL)
API_MEMBER = re.compile(r"^- `(?:await )?(\w+)", re.MULTILINE)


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

    if page.file.src_uri == API_PAGE:
        markdown = API_ENTRY.sub(_mkdocstrings_block, markdown)
    without_tests = TEST_OPTIONS.sub(r"\1", TEST_COMMENT.sub("", markdown))
    return PARENT_LINK.sub(publish, without_tests)


def _mkdocstrings_block(entry: re.Match[str]) -> str:
    """Replace an entry of the API reference (tests/docs/python_api.py) with a block that lists the same members."""
    module = API_MODULE.findall(entry.string, 0, entry.start())[-1]
    description, _, members = entry["body"].partition("\nMembers:\n")
    options = {
        "members": API_MEMBER.findall(members),
        "merge_init_into_class": description.startswith(f"`{entry['name']}("),
    }
    # mkdocstrings uses the qualified name as the anchor, but the manual links to the heading's anchor on GitHub.
    is_first = f"### `{entry['name']}`" not in entry.string[: entry.start()]
    anchor = f'<a id="{entry["name"].lower()}"></a>\n\n' if is_first else ""
    return f"{anchor}::: {module}.{entry['name']}\n    options: {json.dumps(options)}\n\n"
