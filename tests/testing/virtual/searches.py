"""Helpers for the tests that search a program's requests."""

from raftsim.testing import simulate
from raftsim.testing.virtual.search_output import OUTPUT, Output


def summary_of(main, **options):
    """Search a program that passes, and return the summary."""
    lines = []
    with OUTPUT.set(Output(lambda _: None, lines.extend)):
        simulate(main, **options)
    return "\n".join(lines)
