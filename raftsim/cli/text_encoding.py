"""Keep output intact when Python's encoding for stdout isn't UTF-8."""

import codecs
import io
import json
import sys
from contextlib import suppress

from raftsim.base.terminal_escaping import escape_controls

_ESCAPE = "raftsim.escape"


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
