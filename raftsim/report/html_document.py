"""The HTML shell for every report: the head, the stylesheet, and a security policy that blocks external content."""

from base64 import b64encode
from collections.abc import Sequence
from hashlib import sha256
from importlib.resources import files
from typing import Final
from urllib.parse import quote

from raftsim.report.html import Child, Html, tag

# Any other verdict is shown as a question mark.
SIGNS: Final = {"pass": "\N{CHECK MARK}", "violated": "\N{MULTIPLICATION X}"}
KINDS: Final = {"pass": "good", "violated": "bad"}
COLORS: Final = {"good": "#2f6b4f", "bad": "#b3261e", "open": "#8a5a00"}


def sign(verdict: str) -> str:
    return SIGNS.get(verdict, "?")


def kind(verdict: str) -> str:
    """Return the CSS class for a verdict."""
    return KINDS.get(verdict, "open")


def html_document(
    title: str, verdict: str, *body: Child, styles: Sequence[str] = (), scripts: Sequence[str] = ()
) -> str:
    """Build a complete document.

    `styles` and `scripts` must contain the source of every style and script element in `body`, so that the content
    security policy allows them.
    """
    style = (files("raftsim.report") / "style.css").read_text(encoding="utf-8")
    policy = (
        f"default-src 'none'; style-src {_hash_sources(style, *styles)}; script-src {_hash_sources(*scripts)}; "
        "img-src data:; base-uri 'none'; form-action 'none'"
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


def _hash_sources(*texts: str) -> str:
    """Return the hash sources that allow these inline styles or scripts in a content security policy."""
    digests = (b64encode(sha256(text.encode()).digest()).decode() for text in texts)
    return " ".join(f"'sha256-{digest}'" for digest in digests) or "'none'"


def _icon(verdict: str) -> str:
    letter = tag("text", sign(verdict), x=8, y=13, font_size=13, text_anchor="middle", fill="#fff")
    circle = tag("circle", cx=8, cy=8, r=8, fill=COLORS[kind(verdict)])
    icon = tag("svg", circle, letter, xmlns="http://www.w3.org/2000/svg", viewBox="0 0 16 16")
    return f"data:image/svg+xml,{quote(icon)}"
