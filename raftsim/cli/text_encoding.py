"""Keep arguments and output intact when the locale's encoding isn't UTF-8."""

from __future__ import annotations

import codecs
import io
import json
import os
import sys
from collections.abc import Sequence
from contextlib import suppress

from raftsim.base.system import HAS_LEGACY_LOCALE, exec_program
from raftsim.base.terminal_escaping import escape_controls

_ESCAPE = "raftsim.escape"


def restart_if_undecodable(args: Sequence[str]) -> None:
    """Restart the command if Python's UTF-8 mode is wrong for the locale.

    An argument may be text or a filename, and only the mode makes one decoding work for both. It's set with a flag,
    because an environment variable would also affect the user's programs, such as a `var lock` job.
    """
    if sys.getfilesystemencoding() == "ascii" and not all(arg.isascii() for arg in args):
        mode = "utf8"
    elif HAS_LEGACY_LOCALE and "utf8" not in sys._xoptions and not os.environ.get("PYTHONUTF8"):
        mode = "utf8=0"
    else:
        return
    exec_program([sys.executable, "-X", mode, "-P", "-m", "raftsim", *args], os.environ)


def configure_stdout() -> None:
    """Write UTF-8 to files and pipes, which programs read. A terminal keeps its own encoding."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        codecs.register_error(_ESCAPE, _escape)
        sys.stdout.reconfigure(encoding=sys.stdout.encoding if sys.stdout.isatty() else "utf-8", errors=_ESCAPE)


def _escape(error: UnicodeError) -> tuple[bytes, int]:
    """Replace the characters that stdout can't encode with JSON escapes, so that JSON keeps its meaning."""
    assert isinstance(error, UnicodeEncodeError)
    text = error.object[error.start : error.end]
    if error.encoding == "utf-8":
        # In an ASCII locale, Python represents each byte of a non-ASCII filename as a surrogate.
        with suppress(UnicodeError):
            return escape_controls(text.encode("utf-8", "surrogateescape").decode()).encode(), error.end
    return json.dumps(text)[1:-1].encode(), error.end
