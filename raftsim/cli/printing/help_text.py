"""Lays out help text: usage, description, subcommands, options, and examples.

The text is always 80 columns wide, so that it is identical in a terminal, in a pipe, and in the docs.
"""

import inspect
from collections.abc import Iterable, Mapping, Sequence
from textwrap import fill, indent

_WIDTH = 80


def join(sections: Iterable[str]) -> str:
    """Join the non-empty sections with blank lines."""
    return "\n\n".join(section for section in sections if section)


def prose(text: str) -> str:
    """Wrap the paragraphs of a docstring. Indented paragraphs keep their line breaks."""
    paragraphs = inspect.cleandoc(text).split("\n\n")
    return join(indent(part, "  ") if part.startswith(" ") else _fill(part, 2) for part in paragraphs)


def summary(text: str) -> str:
    """Return the first sentence as a single line, for use in a group's command list."""
    return " ".join(text.partition("\n\n")[0].split()).partition(". ")[0].removesuffix(".")


def commands(headings: Mapping[str, Mapping[str, str]]) -> str:
    """List the commands under each non-empty heading, with their summaries aligned in one column."""
    width = max((len(name) for lines in headings.values() for name in lines), default=0) + 4
    return join(
        "\n".join([heading, *(_fill(text, 4 + width, f"    {name:{width}}") for name, text in lines.items())])
        for heading, lines in headings.items()
        if lines
    )


def option_lines(title: str, entries: Sequence[tuple[str, str]]) -> str:
    """List each option's spellings, such as `-peer-id=<id>`, above its help text."""
    if not entries:
        return ""
    return join([f"{title}:", *(f"  {forms}\n{_fill(text, 4)}" for forms, text in entries)])


def examples(entries: Sequence[tuple[str, str]]) -> str:
    """Format each example as a description followed by its command line."""
    if not entries:
        return ""
    return join(["Examples:", *(f"  {text}:\n\n      $ {line}" for text, line in entries)])


def _fill(text: str, margin: int, first: str = "") -> str:
    pad = " " * margin
    words = " ".join(text.split())
    return fill(words, _WIDTH, initial_indent=first or pad, subsequent_indent=pad, break_on_hyphens=False)
