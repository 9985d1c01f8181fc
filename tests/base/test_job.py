"""Finding and stopping the processes of a job."""

import os
import signal
import subprocess
import time
from collections.abc import Iterator
from math import inf

import pytest

from raftsim.base import job, system
from raftsim.base.job import Job
from tests.polling import wait_until


@pytest.fixture
def child() -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(["sleep", "1000"], start_new_session=True) as process:
        yield process
        process.kill()


@pytest.mark.linux
def test_zombie_is_not_running(child: subprocess.Popen[bytes]) -> None:
    """This stands for an orphan in a container without an init process."""
    assert Job(child.pid).is_running()
    child.kill()
    wait_until(lambda: not Job(child.pid).is_running())
    assert system.group_exists(child.pid)


def test_hidden_process_is_running(child: subprocess.Popen[bytes], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(system, "session_members", lambda _: {})
    assert Job(child.pid).is_running()


def test_process_forked_during_scan_is_running(child: subprocess.Popen[bytes], monkeypatch: pytest.MonkeyPatch) -> None:
    child.kill()
    child.wait()
    scans = [{child.pid: child.pid}, {child.pid: child.pid, os.getpid(): child.pid}]
    monkeypatch.setattr(system, "session_members", lambda _: scans.pop(0))
    assert Job(child.pid).is_running()


def test_job_gets_no_grace_period_long_after_the_deadline(child: subprocess.Popen[bytes]) -> None:
    assert Job(child.pid, child.poll).stop(time.monotonic() - job.GRACE_S)
    assert child.wait() == -signal.SIGKILL


def test_job_that_cannot_be_signaled_is_reported(
    child: subprocess.Popen[bytes], monkeypatch: pytest.MonkeyPatch
) -> None:
    """For example, `sudo` runs the job as another user."""

    def refuse(*_: object) -> None:
        raise PermissionError

    monkeypatch.setattr(os, "killpg", refuse)
    monkeypatch.setattr(job, "GRACE_S", 0.01)
    assert not Job(child.pid, child.poll).stop(inf)
