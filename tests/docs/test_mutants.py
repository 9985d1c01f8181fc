"""The page of planted bugs lists the catalogue."""

from __future__ import annotations

from tests.docs.mutants import PAGE, text


def test_every_planted_bug_is_there() -> None:
    assert PAGE.read_text() == text(), "python -m tests.docs.mutants writes the list anew"
