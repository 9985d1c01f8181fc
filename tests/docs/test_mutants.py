"""The mutants page lists every mutant in the catalog."""

from tests.docs.mutants import PAGE, text


def test_every_mutant_is_listed() -> None:
    assert PAGE.read_text() == text(), "run python -m tests.docs.mutants to regenerate the list"
