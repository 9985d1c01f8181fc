"""The verdicts that a run can have, with the label and exit code for each."""

from collections.abc import Iterable
from typing import Final, Literal

Verdict = Literal["pass", "violated", "invalid", "vacuous", "unknown", "stopped", "unreachable"]

# Verdict -> (label, exit code), worst first. With multiple runs, the worst verdict determines the exit code.
_VERDICTS: Final[dict[Verdict, tuple[str, int]]] = {
    "violated": ("FAIL", 1),
    "unreachable": ("ERROR", 4),
    "invalid": ("INVALID", 3),
    "vacuous": ("VACUOUS", 3),
    "unknown": ("UNKNOWN", 3),
    "stopped": ("STOPPED", 3),
    "pass": ("PASS", 0),
}
WORST_FIRST: Final = tuple(_VERDICTS)
LABELS: Final = {verdict: label for verdict, (label, _) in _VERDICTS.items()}
EXIT_CODES: Final = {verdict: code for verdict, (_, code) in _VERDICTS.items()}


def exit_code(verdicts: Iterable[Verdict]) -> int:
    """Return the exit code for the worst verdict."""
    return EXIT_CODES[min(verdicts, key=WORST_FIRST.index)]
