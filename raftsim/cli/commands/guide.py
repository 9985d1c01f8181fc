"""`raftsim guide`: show the manual in the terminal."""

import shutil
from collections.abc import Mapping
from typing import Final

import click

from raftsim.base.errors import Failure
from raftsim.base.manual import scenarios_of, search, section, sections, topics, visible_text
from raftsim.cli.arguments.go_style_options import closest, command
from raftsim.cli.arguments.shell_completion import starting_with
from raftsim.cli.printing.fitted_table import Cell, described_list
from raftsim.cli.printing.markdown_text import render
from raftsim.cli.printing.pager import page
from raftsim.cli.printing.results import suggestion
from raftsim.cli.printing.terminal import Style, styled, wrapped

_WIDTH: Final = (40, 100)


@command(
    "guide",
    ("List all pages", "raftsim guide"),
    ("Troubleshoot a cluster", "raftsim guide something-is-wrong"),
    ("Search the manual", "raftsim guide disk full"),
)
@click.argument("topic", nargs=-1, shell_complete=lambda _, __, incomplete: starting_with(incomplete, topics()))
def guide(*, topic: tuple[str, ...]) -> None:
    """Read a page of the manual, or list all pages.

    TOPIC can be a page name, a heading, or search terms. If more than one page matches, the matching pages are listed.
    To read a single section, use PAGE#HEADING.

    On a terminal, a long page opens in $PAGER, which defaults to less. To turn that off, set PAGER to an empty string.
    """

    if not topic:
        page("".join(f"{_listing(heading, rows)}\n\n" for heading, rows in sections().items()))
        return
    query = " ".join(topic)
    name_or_terms, _, title = query.partition("#")
    pages = search(name_or_terms)
    if title and not any(section(visible_text(topics()[name]), title) for name in pages):
        pages = search(title) or pages  # The section may have moved to another page.
    if not pages:
        guess = closest(query, list(topics()))
        raise Failure(
            f"no pages match {query!r}"
            + (f" (did you mean {guess}?)" if guess else ". Run 'raftsim guide' to list all pages.")
        )
    if len(pages) > 1:
        page(_listing(f"Pages matching {query!r}:", pages) + "\n")
        return
    all_topics = topics()
    path = all_topics[next(iter(pages))]
    text = visible_text(path)
    columns = max(_WIDTH[0], min(shutil.get_terminal_size().columns, _WIDTH[1]))
    excerpt = section(text, title or query) or text
    rehearsals = [suggestion("Try it", f"raftsim run {scenario} -watch") + "\n" for scenario in scenarios_of(path)]
    page("\n".join(filter(None, (render(excerpt, all_topics, columns), "".join(rehearsals)))))


def _listing(heading: str, descriptions: Mapping[str, str]) -> str:
    rows = [(Cell(name, Style.COMMAND), description) for name, description in descriptions.items()]
    return f"{wrapped(styled(heading, Style.BOLD))}\n{described_list(rows)}"
