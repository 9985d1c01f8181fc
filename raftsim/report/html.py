"""Build HTML and SVG. All text is escaped."""

import re
from html import escape
from typing import Final

# Control characters, surrogates, and characters that change the text direction.
_UNSAFE_CHARS: Final = re.compile(
    r"[\x00-\x08\x0b-\x1f\x7f-\x9f\ud800-\udfff\u200e\u200f\u202a-\u202e\u2066-\u2069\ufffe\uffff]"
)
_VOID: Final = {"link", "meta"}


class Html(str):
    """A string that is already HTML and must not be escaped."""

    __slots__ = ()


Child = str | None


def text(value: str) -> Html:
    """Escape `value`, which may come from an untrusted source."""
    return value if isinstance(value, Html) else Html(escape(_UNSAFE_CHARS.sub("\N{REPLACEMENT CHARACTER}", value)))


def join(*children: Child) -> Html:
    """Concatenate the children, skipping any that are None."""
    return Html("".join(text(child) for child in children if child is not None))


def tag(name: str, /, *children: Child, **attributes: str | float | None) -> Html:
    """Build an element, omitting attributes that are None.

    In attribute names, `class_` becomes `class`, and any other `_` becomes `-`.
    """
    attribute_text = "".join(
        f' {key.rstrip("_").replace("_", "-")}="{text(_plain(value))}"'
        for key, value in attributes.items()
        if value is not None
    )
    return Html(f"<{name}{attribute_text}>" if name in _VOID else f"<{name}{attribute_text}>{join(*children)}</{name}>")


def _plain(value: str | float) -> str:
    """Format an attribute value. Numbers are drawing coordinates, so they're rounded to a tenth of a pixel."""
    # str() ensures that Html values are also escaped.
    return str(value) if isinstance(value, str) else f"{value:.1f}".removesuffix(".0")
