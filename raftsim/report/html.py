"""Builds HTML and SVG. All text is escaped."""

from __future__ import annotations

import re
from base64 import b64encode
from collections.abc import Iterable, Sequence
from hashlib import sha256
from html import escape
from importlib.resources import files
from typing import Final
from urllib.parse import quote

from raftsim.report.report_model import Span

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


# The HTML document around every report: head, style, and a policy that forbids all external content.

SIGNS: Final = {"pass": "\N{CHECK MARK}", "violated": "\N{MULTIPLICATION X}"}  # any other verdict has a question mark
KINDS: Final = {"pass": "good", "violated": "bad"}
COLOURS: Final = {"good": "#2f6b4f", "bad": "#b3261e", "open": "#8a5a00"}


def sign(verdict: str) -> str:
    return SIGNS.get(verdict, "?")


def kind(verdict: str) -> str:
    """The CSS class of a verdict."""
    return KINDS.get(verdict, "open")


def frame(title: str, verdict: str, *body: Child, styles: Sequence[str] = (), scripts: Sequence[str] = ()) -> str:
    """A whole document. `styles` and `scripts`: the texts of all these elements in `body`, for the policy."""
    style = (files("raftsim.report") / "style.css").read_text(encoding="utf-8")
    policy = (
        f"default-src 'none'; style-src {_named(style, *styles)}; script-src {_named(*scripts)}; img-src data:; "
        "base-uri 'none'; form-action 'none'"
    )
    head = tag(
        "head",
        tag("meta", charset="utf-8"),
        tag("meta", http_equiv="Content-Security-Policy", content=policy),
        tag("meta", name="viewport", content="width=device-width, initial-scale=1"),
        tag("meta", name="color-scheme", content="light dark"),
        tag("title", f"{title} \N{MIDDLE DOT} raftsim"),
        tag("link", rel="icon", href=_icon(verdict)),
        tag("style", Html(style)),
    )
    return "<!doctype html>\n" + tag("html", head, tag("body", *body), lang="en") + "\n"


def _named(*texts: str) -> str:
    """The digests by which the policy allows inline styles and scripts."""
    digests = (b64encode(sha256(text.encode()).digest()).decode() for text in texts)
    return " ".join(f"'sha256-{digest}'" for digest in digests) or "'none'"


def _icon(verdict: str) -> str:
    letter = tag("text", sign(verdict), x=8, y=13, font_size=13, text_anchor="middle", fill="#fff")
    circle = tag("circle", cx=8, cy=8, r=8, fill=COLOURS[kind(verdict)])
    icon = tag("svg", circle, letter, xmlns="http://www.w3.org/2000/svg", viewBox="0 0 16 16")
    return f"data:image/svg+xml,{quote(icon)}"


# Formats times, durations and counts for people.

_GAP = "\N{NO-BREAK SPACE}"  # between a number and its unit


def clock(time_s: float) -> str:
    """The time of an event since the start of the run."""
    return f"{time_s:.3f}{_GAP}s"


def lasted(duration_s: float) -> str:
    if duration_s >= 1:
        return f"{duration_s:,.{1 if duration_s >= 10 else 2}f}{_GAP}s"
    return f"{duration_s * 1000:.{0 if duration_s >= 0.01 else 1}f}{_GAP}ms"


def lasting(span: Span) -> str:
    """A role or a fault with its server."""
    return " ".join(filter(None, (span.server, span.what, span.detail)))


def count(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def listed(names: Iterable[str]) -> str:
    return ", ".join(names) or "none"
