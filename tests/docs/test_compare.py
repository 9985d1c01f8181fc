"""Test that compare.py accepts the permitted differences and detects all others."""

import pytest

from tests.docs.compare import agrees

PEERS = ["n1.global  leader    true", "n2.global  follower  true"]


@pytest.mark.parametrize(
    ("page", "printed"),
    [
        (["a  b"], "a b"),
        (["a", "…", "z"], "a\nb\nc\nz\n"),
        (["a", "…", "z"], "a\nz\n"),
        (["a … z"], "a b c z"),
        ([], ""),
        ([], "\n"),
    ],
)
def test_equivalent_output_matches(page: list[str], printed: str) -> None:
    assert agrees(page, printed, varies=False)
    assert agrees(page, printed, varies=True)


@pytest.mark.parametrize(
    ("page", "printed"),
    [(["a"], "b"), (["a"], "a\nb"), (["a", "b"], "a"), ([], "a"), (["a … z"], "a z\nb"), (["a.c"], "abc")],
)
def test_different_output_does_not_match(page: list[str], printed: str) -> None:
    assert not agrees(page, printed, varies=False)
    assert not agrees(page, printed, varies=True)


@pytest.mark.parametrize(
    ("page", "printed"),
    [
        (["term 1, after 551 ms"], "term 12, after 1,024 ms"),
        (["1 passed in 3.84s"], "1 passed in 77.19s (0:01:17)"),
        (["Killed n1"], "Killed n3"),
        (["==> 00:01  There's no leader"], "==> 00:02  There's no leader"),
        (["2026-11-23T13:45:11Z at 127.0.0.1:4647"], "2027-01-02T03:04:05Z at 127.0.0.1:4657"),
        (["Date: Mon, 23 Nov 2026 13:50:30 GMT"], "Date: Fri, 01 Jan 2027 00:00:00 GMT"),
        (PEERS, "n1.global follower true\nn2.global leader true"),
    ],
)
def test_varies_option_ignores_times_names_and_roles(page: list[str], printed: str) -> None:
    assert not agrees(page, printed, varies=False)
    assert agrees(page, printed, varies=True)


@pytest.mark.parametrize(
    "printed",
    [
        "n1.global leader true\nn2.global leader true",
        "n1.global follower true\nn2.global follower true",
        "n1.global leader true\nn2.global follower false",
        "n1.global leader true",
        "n1.global leader true\nn2.global learner true",
    ],
)
def test_role_counts_must_match(printed: str) -> None:
    assert not agrees(PEERS, printed, varies=True)


@pytest.mark.parametrize(
    ("page", "printed"),
    [
        ("3 servers, 20 writes in 5 ms", "3 servers, 21 writes in 5 ms"),
        ("digest 5d1ce73b060d4530f5444b5de1abe329", "digest 5ecc2521423b0e97805b735cdb22f7f7"),
        ("Unexpected response code: 403", "Unexpected response code: 500"),
        ("PASS  2 of 2", "PASS  1 of 2"),
    ],
)
def test_counts_and_digests_must_match(page: str, printed: str) -> None:
    assert agrees([page], page, varies=True)
    assert not agrees([page], printed, varies=True)
