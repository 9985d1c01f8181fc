"""Generate the list of mutants. Run `python -m tests.docs.mutants` to update the page."""

from __future__ import annotations

import re
from textwrap import fill

from raftsim.base.tiers import AGENT
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.mutant import Mutant
from tests.docs.tables import REFERENCE

PAGE = REFERENCE / "mutants.md"
LIST = re.compile(r"(?<=\n\n)- `(?!liveness`)[a-z-]+`: .*?\n\n", re.DOTALL)  # skips the list of checks


def text() -> str:
    """Return the expected text of the page."""
    page = PAGE.read_text()
    (old_list,) = LIST.findall(page)
    entries = map(_entry, CATALOGUE.values())
    wrapped = (fill(entry, 120, subsequent_indent="  ", break_on_hyphens=False) for entry in entries)
    return page.replace(old_list, "\n".join(wrapped) + "\n\n")


def _entry(mutant: Mutant) -> str:
    title = mutant.title[0].upper() + mutant.title[1:]
    tier = " Tier: `agent`." if mutant.tier == AGENT else ""
    return f"- `{mutant.id}`: {title}.{tier} Check: `{mutant.failed_check}`."


if __name__ == "__main__":
    PAGE.write_text(text())
