"""Recognize the scenarios that raftsim saved before 0.7.0, whose steps must keep the meanings that they had then."""

import re
from typing import Final

from raftsim.scenario.language.problems import PROGRAM

FORMAT_LINE: Final = "# Format: raftsim.scenario/2"  # ends the header comment of every saved scenario
_OLD_FORMAT_LINE: Final = "# Format: raftsim.scenario/1"
# How shrunk scenarios, saved property tests and programs, recordings, and the incidents from `explain` start
_SAVED_HEADERS: Final = ("# Fails the '", "# To replay: raftsim run ", "# Recorded from ", "# The incident at ")
_PROGRAM_LINE: Final = f"name: {PROGRAM}"  # marks a saved program whose author chose the header
_SAVED_PLAN: Final = re.compile(r'name: .*-not-safe"?\r?\nabout: ')  # `plan` wrote no header comment
_OLD_RELEASE: Final = re.compile(r"0\.[0-6]\.|0\.7\.0\.dev1$")


def has_old_format(text: str) -> bool:
    lines = text.splitlines()
    was_saved = text.startswith(_SAVED_HEADERS) or (text.startswith("#") and _PROGRAM_LINE in lines)
    was_saved |= bool(_SAVED_PLAN.match(text))
    return _OLD_FORMAT_LINE in lines or (was_saved and FORMAT_LINE not in lines)


def as_run_by(version: str, text: str) -> str:
    """Return a scenario that means what `text` meant in that version of raftsim."""
    return f"{text}\n{_OLD_FORMAT_LINE}\n" if _OLD_RELEASE.match(version) else text
