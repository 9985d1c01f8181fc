"""Rate limits for warnings about closed connections."""

import logging

import pytest

from raftsim.network.connection_warnings import MAX_PERSISTENT, ConnectionWarnings

LOGGER = logging.getLogger("raftsim.rpc")


@pytest.mark.parametrize("start_s", [0, 1000])
def test_flood_of_warnings_is_summarized(caplog: pytest.LogCaptureFixture, start_s: float) -> None:
    now_s = start_s
    warnings = ConnectionWarnings(LOGGER, lambda: now_s)
    for elapsed_s, count, logged, summary in [
        (0, 500, 10, ""),
        (9.5, 1, 0, ""),
        (10, 11, 10, "suppressed 491 more warnings "),
        (25, 10, 10, "suppressed 1 more warning "),
        (35, 1, 1, ""),
    ]:
        now_s = start_s + elapsed_s
        caplog.clear()
        for _ in range(count):
            warnings.warn("host:1", "bad frame")
        assert caplog.text.count("bad frame") == logged
        assert len(caplog.messages) == logged + bool(summary)
        assert summary in caplog.text


def test_persistent_problem_is_logged_every_five_minutes(caplog: pytest.LogCaptureFixture) -> None:
    now_s = 100.0
    warnings = ConnectionWarnings(LOGGER, lambda: now_s)
    for port, (elapsed_s, total) in enumerate([(0, 1), (0, 1), (299.5, 1), (0.5, 2), (1, 2), (1000, 3)]):
        now_s += elapsed_s
        warnings.warn_persistent(f"host:{port}", "another cluster")
        assert len(caplog.messages) == total


def test_number_of_tracked_problems_is_limited(caplog: pytest.LogCaptureFixture) -> None:
    now_s = 100.0
    warnings = ConnectionWarnings(LOGGER, lambda: now_s)
    for _ in range(2):
        now_s += 10
        caplog.clear()
        for number in range(MAX_PERSISTENT + 1):
            warnings.warn_persistent("host:1", f"problem {number}")
    _summary, repeated = caplog.messages
    assert repeated.endswith(f"problem {MAX_PERSISTENT}")
