"""Running a benchmark as a program."""

import os
import signal
from unittest.mock import patch

import pytest

from benchmarks.options import run

pytestmark = [pytest.mark.integration, pytest.mark.linux]


@pytest.fixture(autouse=True)
def _restore_process_state():
    handler = signal.getsignal(signal.SIGTERM)
    with patch.dict(os.environ):
        yield
    signal.signal(signal.SIGTERM, handler)


def test_benchmark_sees_only_the_compiled_builds_of_the_user(tmp_path) -> None:
    for directory in ("compiled/build", "clusters/default"):
        (tmp_path / directory).mkdir(parents=True)
    variables = {"ETCD_WAL_DIR": str(tmp_path), "CONSUL_HTTP_ADDR": "mine", "http_proxy": "mine"}
    os.environ.update(variables, RAFTSIM_HOME=str(tmp_path))
    seen = {}
    run(lambda: seen.update(os.environ))
    assert not seen.keys() & variables.keys()
    assert os.listdir(seen["RAFTSIM_HOME"]) == ["compiled"]
    assert os.listdir(f"{seen['RAFTSIM_HOME']}/compiled") == ["build"]


def test_second_sigterm_does_not_interrupt_the_cleanup() -> None:
    steps = []

    def main() -> None:
        try:
            signal.raise_signal(signal.SIGTERM)
        finally:
            signal.raise_signal(signal.SIGTERM)
            steps.append("cleaned up")

    with pytest.raises(SystemExit):
        run(main)
    assert steps == ["cleaned up"]
