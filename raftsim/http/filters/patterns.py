"""Match a filter's regular expression with RE2, whose syntax Nomad uses."""

from collections.abc import Callable
from typing import Final

from raftsim.base.quoting import one_line
from raftsim.http.go_values import quote_excerpt

MAX_RE2_BYTES: Final = 2 << 20
_REASON_CHARS: Final = 80  # RE2 may repeat the whole pattern.

Search = Callable[[str], bool]


def compile_search(pattern: str) -> Search:
    """Return a function that tests whether `pattern` matches anywhere in a string.

    Raises ValueError if the pattern is invalid or RE2 isn't installed.
    """
    try:
        import re2  # noqa: PLC0415  # It isn't available in a browser, or on every system.
    except ImportError:
        raise ValueError('"matches" needs the google-re2 package, which isn\'t installed on the server') from None
    options = re2.Options()
    options.log_errors = False
    options.never_capture = True
    options.max_mem = MAX_RE2_BYTES
    try:
        compiled = re2.compile(pattern.encode(), options)
    except re2.error as error:
        reason = one_line(error.args[0].decode(errors="replace"), _REASON_CHARS)
        raise ValueError(f"invalid regular expression {quote_excerpt(pattern)}: {reason}") from None
    return lambda value: compiled.search(value.encode(errors="replace")) is not None
