"""Match a filter's regular expression with RE2, which takes linear time, or else with `re`, which backtracks.

A pattern that's valid in Python has Python's meaning, unless it has a POSIX class. Only patterns with few operators may
backtrack. That rule can't become stricter, because earlier releases accepted every such pattern.

Such a pattern backtracks if RE2 can't run it, or if the engines' anchors could disagree about a value
(`anchors_agree`). In a pattern with more operators, the anchors have RE2's meaning, as in Nomad.
"""

from __future__ import annotations

import re
import warnings
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from raftsim.base.quoting import one_line
from raftsim.http.filters.posix_classes import expand_posix_classes
from raftsim.http.filters.re2_translation import Unsupported, anchors_agree, translate_pattern, translate_value
from raftsim.http.go_values import quote_excerpt

MAX_BRANCHES: Final = 3  # repetitions and alternatives in a pattern that needs backtracking
MAX_RE2_BYTES: Final = 2 << 20

Search = Callable[[str], bool]


def compile_search(pattern: str) -> Search:
    """Return a function that tests whether `pattern` matches anywhere in a string.

    Both functions raise ValueError if no engine can run the pattern.
    """
    expanded = expand_posix_classes(pattern)
    if expanded != pattern:
        with suppress(Unsupported):
            return _compile_re2(pattern)
    try:
        with warnings.catch_warnings(action="ignore"):  # `re` warns about ambiguous sets, such as `[[a]`.
            compiled = re.compile(expanded)
    except (re.error, OverflowError, RecursionError) as error:
        if isinstance(error, re.error):
            with suppress(Unsupported):
                return _compile_re2(pattern)  # Nomad accepts syntax that Python lacks, such as `\pL`.
        raise ValueError(f"invalid regular expression {quote_excerpt(pattern)}: {one_line(str(error))}") from None
    return _PythonPattern(compiled, pattern).search


class _PythonPattern:
    def __init__(self, compiled: re.Pattern[str], original: str) -> None:
        self._original = original
        self._compiled = compiled
        self._text = compiled.pattern
        repeats_group = re.search(r"\)[*+?{]", self._text)
        self._may_backtrack = not repeats_group and len(re.findall(r"[*+?{|]", self._text)) <= MAX_BRANCHES
        ascii_alphabet, _ = translate_value("")
        self._ascii_search = self._linear_search(ascii_alphabet)

    def search(self, value: str) -> bool:
        if self._ascii_search and (anchors_agree(self._text, value) or not self._may_backtrack):
            alphabet, translated = translate_value(value)
            search = self._ascii_search if value.isascii() else self._linear_search(alphabet)
            if search:
                return search(translated)
        return self._compiled.search(value) is not None

    def _linear_search(self, alphabet: str) -> Search | None:
        """Return a search for translated values, or None if the pattern has to backtrack."""
        with suppress(Unsupported), warnings.catch_warnings(action="ignore"):
            # An unanchored search would also try `\B` between the bytes of one character.
            return _compile_re2(f"^(?s:.*?)(?:{translate_pattern(self._text, alphabet)})")
        if self._may_backtrack:
            return None
        advice = f"use at most {MAX_BRANCHES} of the operators * + ? {{ |, and don't repeat a group"
        shown = quote_excerpt(self._original)
        raise ValueError(f"the regular expression {shown} could be too slow: RE2 can't run it, so {advice}")


def _compile_re2(pattern: str) -> Search:
    try:
        import re2  # noqa: PLC0415  # It isn't available in a browser.
    except ImportError:
        raise Unsupported from None
    options = re2.Options()
    options.log_errors = False
    options.never_capture = True
    options.max_mem = MAX_RE2_BYTES
    try:
        compiled = re2.compile(pattern.encode(), options)
    except re2.error, UnicodeError:
        raise Unsupported from None
    return lambda value: compiled.search(value.encode(errors="replace")) is not None
