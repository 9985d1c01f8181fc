"""Failure signatures."""

import pytest

from raftsim.bughunt.sweep.seed_result import FAILED, Result, signature


@pytest.mark.parametrize(
    ("first", "second"),
    [
        ("at 1.000000 s: n1 and n3 applied different", "at 7.402 s: n2 and n1 applied different"),
        ("n1 lost b'abc' at index 12", "n3 lost b'it\\'s' at index 9"),
        ("127.0.0.1:4647, 127.0.0.1:4657", "6fa459ea-ee8a-4ca4-894e-db77e160355e"),
        ("the members n1, n2 and n3", "the members n2"),
    ],
)
def test_signatures_ignore_random_details(first: str, second: str) -> None:
    assert signature("a checker", first) == signature("a checker", second)
    assert signature("a checker", first) != signature("another", second)


def test_failures_that_differ_between_two_contractions_have_different_signatures() -> None:
    read, write = (signature("check", f"can't {verb} the key: there's no leader") for verb in ("read", "write"))
    assert read != write


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("can't read: there's no leader", "can't read: there's no leader"),
        ("n2's log ends at 3 and the leader's ends at 5", "#'s log ends at # and the leader's ends at #"),
        ("the servers' logs and the clients' histories", "the servers' logs and the clients' histories"),
        ("the job's 'a' isn't b'c'", "the job's # isn't #"),
        ("can't read 'a/b': it's gone", "can't read #: it's gone"),
        ("the command 'don't sell' wasn't applied", "the command # wasn't applied"),
        ("can't put(\"it's\") with key='a', value=''", "can't put(#) with key=#, value=#"),
    ],
)
def test_apostrophes_are_not_treated_as_quotes(text: str, expected: str) -> None:
    assert signature("check", text) == f"check: {expected}"


def test_signatures_ignore_the_cluster_state() -> None:
    first, second = (
        Result(0, FAILED, "a checker", f"it waits: {state}", problem="it waits") for state in ("up", "down")
    )
    assert first.signature == second.signature == "a checker: it waits"
    assert "problem" not in first.plain()
