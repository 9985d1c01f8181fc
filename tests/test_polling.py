"""A wait returns the condition's result, fails at once on an unexpected error, and explains a timeout."""

import asyncio
from functools import partial
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from tests import polling
from tests.polling import TimedOut, eventually, wait_until


@pytest.fixture(params=["sync", "async"])
def wait(request):
    if request.param == "sync":
        return wait_until
    return lambda *arguments, **options: asyncio.run(eventually(*arguments, **options))


def test_first_true_result_is_returned(wait):
    assert wait(Mock(side_effect=[None, OSError(), [], "n2", "n3"]), retry_on=OSError) == "n2"


def test_unexpected_error_is_not_retried(wait):
    with pytest.raises(KeyError):
        wait(Mock(side_effect=[KeyError("servers"), True]), retry_on=OSError)


def test_timeout_shows_the_condition_and_what_it_saw(wait):
    expected = ["n1", "n2"]

    def voters():
        return ["n1"]

    with pytest.raises(TimedOut) as caught:
        wait(lambda: voters() == expected, within_s=0)
    for part in ("lambda: voters() == expected", "voters(): ['n1']", "expected: ['n1', 'n2']", "result: False"):
        assert part in str(caught.value)


def test_timeout_shows_the_description_and_the_last_error(wait):
    with pytest.raises(TimedOut, match=r"(?s)a number.*ValueError.*'n1'"):
        wait(partial(int, "n1"), "a number", within_s=0, retry_on=ValueError)


def test_condition_is_checked_again_after_a_stall(wait, monkeypatch):
    attempts = []
    monkeypatch.setattr(polling, "time", SimpleNamespace(monotonic=lambda: 3600 * len(attempts), sleep=Mock()))
    assert wait(lambda: attempts.append("slow") or len(attempts) == 2)
