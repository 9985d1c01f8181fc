"""Running a benchmark as a program."""

import signal

import pytest

from benchmarks.options import run

pytestmark = [pytest.mark.integration, pytest.mark.linux]


def test_second_sigterm_does_not_interrupt_the_cleanup() -> None:
    steps = []

    def main() -> None:
        try:
            signal.raise_signal(signal.SIGTERM)
        finally:
            signal.raise_signal(signal.SIGTERM)
            steps.append("cleaned up")

    handler = signal.getsignal(signal.SIGTERM)
    try:
        with pytest.raises(SystemExit):
            run(main)
    finally:
        signal.signal(signal.SIGTERM, handler)
    assert steps == ["cleaned up"]
