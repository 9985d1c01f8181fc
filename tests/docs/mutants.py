"""Generates the list of planted bugs. `python -m tests.docs.mutants` writes it into the page."""

from __future__ import annotations

import re
from textwrap import fill

from raftsim.bughunt.mutants.catalogue import CATALOGUE
from tests.docs.tables import REFERENCE

PAGE = REFERENCE / "mutants.md"
LIST = re.compile(r"^- [a-z-]+: .*?\n\n", re.MULTILINE | re.DOTALL)


def text() -> str:
    """The expected text of the page. The figures in brackets were measured, so they stay as the page has them."""
    page = PAGE.read_text()
    (old,) = LIST.findall(page)
    runs = dict(re.findall(r"^- ([a-z-]+): .*( \([^(]*\))$", old.replace("\n  ", " "), re.MULTILINE))
    entries = (
        f"- {bug.id}: {bug.title}; {', '.join(bug.needs) or 'no fault'}; *{bug.judge}*{runs.get(bug.id, '')}"
        for bug in CATALOGUE.values()
    )
    filled = (fill(entry, 120, subsequent_indent="  ", break_on_hyphens=False) for entry in entries)
    return page.replace(old, "\n".join(filled) + "\n\n")


if __name__ == "__main__":
    PAGE.write_text(text())
