"""The signatures of failures."""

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
    assert signature("a judge", first) == signature("a judge", second)
    assert signature("a judge", first) != signature("another", second)


def test_signatures_ignore_the_cluster_state() -> None:
    first, second = (Result(0, FAILED, "a judge", f"it waits: {state}", problem="it waits") for state in ("up", "down"))
    assert first.signature == second.signature == "a judge: it waits"
    assert "problem" not in first.plain()
