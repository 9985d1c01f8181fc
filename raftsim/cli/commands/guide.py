"""`raftsim guide`: show the manual in the terminal."""

from __future__ import annotations

import shutil
from typing import Final

import click

from raftsim.base.errors import Failure
from raftsim.base.manual import current_reference, scenarios_of, search, section, sections, topics, visible_text
from raftsim.cli.arguments.go_style_options import closest, command
from raftsim.cli.arguments.shell_completion import starting_with
from raftsim.cli.printing.markdown_text import render
from raftsim.cli.printing.tables import columnize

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
    """

    if not topic:
        for heading, rows in sections().items():
            print(f"{heading}\n{columnize([('', *row) for row in rows.items()])}\n")
        return
    query = " ".join(topic)
    page, title = current_reference(query)
    pages = search(page)
    if title and not any(section(visible_text(topics()[name]), title) for name in pages):
        pages = search(title) or pages  # The section may have moved to another page.
    if not pages:
        guess = closest(query, list(topics()))
        raise Failure(
            f"no pages match {query!r}"
            + (f" (did you mean {guess}?)" if guess else ". Run 'raftsim guide' to list all pages.")
        )
    if len(pages) > 1:
        print(f"Pages matching {query!r}:\n{columnize([('', *row) for row in pages.items()])}")
        return
    all_topics = topics()
    path = all_topics[next(iter(pages))]
    text = visible_text(path)
    columns = max(_WIDTH[0], min(shutil.get_terminal_size().columns, _WIDTH[1]))
    excerpt = section(text, title or query) or text
    print(render(excerpt, all_topics, columns), end="")
    if scenarios := scenarios_of(path):
        print("\n" + "\n".join(f"Try it: raftsim run {scenario} -watch" for scenario in scenarios))
