"""Generate the list of mutants. Run `python -m tests.docs.mutants` to update the page."""

from collections.abc import Iterable, Iterator
from itertools import groupby
from operator import attrgetter
from textwrap import fill

from raftsim.base.tiers import AGENT
from raftsim.bughunt.mutants.catalogue import CATALOGUE
from raftsim.bughunt.mutants.mutant import Mutant
from tests.docs.tables import REFERENCE

PAGE = REFERENCE / "mutants.md"
FIRST = "### Protocol tier\n"
AFTER = "## Find mutants with random runs\n"


def text() -> str:
    """Return the expected text of the page. The sections before and after the list are written by hand."""
    page = PAGE.read_text()
    protocol = _by_check(mutant for mutant in CATALOGUE.values() if mutant.tier != AGENT)
    agent = _by_check(mutant for mutant in CATALOGUE.values() if mutant.tier == AGENT)
    return "\n".join(
        [page.partition(FIRST)[0] + FIRST, *protocol, "### Agent tier\n", *agent, page[page.index(AFTER) :]]
    )


def _by_check(mutants: Iterable[Mutant]) -> Iterator[str]:
    check = attrgetter("failed_check")
    for name, group in groupby(sorted(mutants, key=check), check):
        yield f"Caught by `{name}`:\n"
        yield "".join(map(_entry, group))


def _entry(mutant: Mutant) -> str:
    entry = f"- `{mutant.id}`: {mutant.title[0].upper()}{mutant.title[1:]}."
    return fill(entry, 120, subsequent_indent="  ", break_on_hyphens=False) + "\n"


if __name__ == "__main__":
    PAGE.write_text(text())
