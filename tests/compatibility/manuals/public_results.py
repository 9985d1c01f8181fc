"""Compares the public part of a command's result with its released page. The wording of messages isn't public."""

import re
from collections.abc import Iterator, Sequence

from tests.compatibility.manuals.transcript import Result
from tests.docs.compare import ANY, agrees, normal, pattern

# Commands whose whole output is the user's own: a program, a variable, an item, or a template.
_OWN_OUTPUT = re.compile(r"^(python3? (?!-m)|sh \S+\.sh|\./|echo [^|]*$)|^raftsim .* (-item=|-t |-template)")
_SIMULATES = re.compile(r"raftsim (run|sweep|shrink|plan|test|export)\b|\.jsonl")  # A seed's run isn't public.
_PYTHON_PROBLEM = re.compile(r"Traceback \(most recent call last\)|\b\w+Warning\b")
_TEST_COUNT = re.compile(r"\b\d+ (?:passed|failed)\b")
_JSON_KEY = re.compile(r'"([\w.-]+)": ?("(?:[^"\\]|\\.)*"|[\w.+…-]+)?')
_HTTP_FACT = re.compile(r"^(?:HTTP/1\.1 \d{3}|X-[\w-]+:|\d{3}$)", re.MULTILINE)
_JSON_LINE = re.compile(r'"\S*"|\["\S*"\]|\[\]|\{\}')


def problems_of(result: Result, exit_codes: Sequence[int]) -> Iterator[str]:
    """Yield each difference. `exit_codes` are the release's own, and are empty if they were all 0."""
    command, shown = result.command.text or "", "\n".join(result.command.output)
    expected = tuple(exit_codes) or (0,) * len(result.exit_codes)
    if result.exit_codes != expected:
        yield f"exits with {list(result.exit_codes)}"
        return
    for text in dict.fromkeys(_PYTHON_PROBLEM.findall(result.output)):
        if text not in shown:
            yield f"prints {text}"
    if _OWN_OUTPUT.search(command):
        if not any(expected) and not _prints(shown.splitlines(), result):
            yield "prints something else"
    elif "pytest" in command:
        yield from _missing(_TEST_COUNT, shown, result.output)
    else:
        yield from _json_problems(shown, result.output, compares_values=not _SIMULATES.search(command))
        if "curl" in command:
            yield from _http_problems(shown, result.output)


def _prints(lines: list[str], result: Result) -> bool:
    varies = result.block.varies
    if "terminal" in result.block.options:  # The program may have printed more since.
        return bool(pattern(lines, varies=varies).match(normal(result.output)))
    return agrees(lines, result.output, varies=varies)


def _missing(kind: re.Pattern[str], shown: str, output: str) -> Iterator[str]:
    printed = kind.findall(output)
    return (f"omits {text}" for text in dict.fromkeys(kind.findall(shown)) if text not in printed)


def _json_problems(shown: str, output: str, *, compares_values: bool) -> Iterator[str]:
    """Pages abridge JSON, so this looks for each key and value, wherever it's nested. More keys are allowed."""
    printed = _JSON_KEY.findall(output)
    for key, value in dict.fromkeys(_JSON_KEY.findall(shown)):
        values = [candidate for name, candidate in printed if name == key]
        is_fixed = compares_values and value and " " not in value and ANY not in value
        if not values:
            yield f'omits "{key}"'
        elif is_fixed and not any(_is_same(key, value, candidate) for candidate in values):
            yield f'has no "{key}": {value}'


def _is_same(key: str, shown: str, printed: str) -> bool:
    """Allow for another time, port, ID, or position in the log."""
    return agrees([f'"{key}": {shown}'], f'"{key}": {printed}', varies=True)


def _http_problems(shown: str, output: str) -> Iterator[str]:
    yield from _missing(_HTTP_FACT, shown, output)
    for line in filter(_JSON_LINE.fullmatch, shown.splitlines()):
        if not any(agrees([line], printed, varies=True) for printed in output.splitlines()):
            yield f"omits {line}"
