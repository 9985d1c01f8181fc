"""Builds HTML and SVG. All text is escaped."""

from __future__ import annotations

import re
from html import escape
from typing import Final

# Control characters, surrogates, and characters that change the direction of text.
_UNFIT: Final = re.compile(
    r"[\x00-\x08\x0b-\x1f\x7f-\x9f\ud800-\udfff\u200e\u200f\u202a-\u202e\u2066-\u2069\ufffe\uffff]"
)
_VOID: Final = {"link", "meta"}


class Html(str):
    """Text that is HTML and needs no escaping."""

    __slots__ = ()


Child = str | None


def text(value: str) -> Html:
    """Escape `value`, which may come from an untrusted source."""
    return value if isinstance(value, Html) else Html(escape(_UNFIT.sub("\N{REPLACEMENT CHARACTER}", value)))


def join(*children: Child) -> Html:
    """Concatenate the children and skip None."""
    return Html("".join(text(child) for child in children if child is not None))


def tag(name: str, /, *children: Child, **attributes: str | float | None) -> Html:
    """An element. Attributes that are None are left out. `class_` becomes `class`, and any other `_` becomes `-`."""
    written = "".join(
        f' {key.rstrip("_").replace("_", "-")}="{text(_plain(value))}"'
        for key, value in attributes.items()
        if value is not None
    )
    return Html(f"<{name}{written}>" if name in _VOID else f"<{name}{written}>{join(*children)}</{name}>")


def _plain(value: str | float) -> str:
    """Numbers are coordinates of a drawing and are rounded to a tenth of a pixel."""
    return str(value) if isinstance(value, str) else f"{value:.1f}".removesuffix(".0")  # str() escapes Html, too
