"""Tests of processes that are identified by pid and start time."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from raftsim.agent.process import DEAD, PAUSED, RUNNING, ProcessId, poll_until
from tests.capabilities import require_command
from tests.polling import wait_until

pytestmark = pytest.mark.live


@pytest.fixture
def child() -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen([sys.executable, "-c", "import time; time.sleep(1000)"]) as process:
        yield process
        process.kill()


def identify(child: subprocess.Popen[bytes]) -> ProcessId:
    found = ProcessId.of(child.pid)
    assert found is not None
    return found


def test_process_state_transitions(child: subprocess.Popen[bytes]) -> None:
    process = identify(child)
    assert process.state() == RUNNING
    assert process.signal(signal.SIGSTOP)
    wait_until(lambda: process.state() == PAUSED)
    assert process.signal(signal.SIGCONT)
    wait_until(lambda: process.state() == RUNNING)
    assert not process.wait(0.0)
    assert process.signal(signal.SIGKILL)
    assert process.wait(60.0)
    assert process.state() == DEAD  # although its parent has not waited for it yet
    assert not process.signal(signal.SIGKILL)
    child.wait()
    assert process.state() == DEAD
    assert process.wait(0.0)
    assert not process.signal(signal.SIGKILL)


_LEAVE_ONE_THREAD = """
import ctypes, os, sys, threading
threading.Thread(target=sys.stdin.read).start()
ctypes.CDLL(None).syscall(ctypes.c_long(60 if os.uname().machine == "x86_64" else 93), ctypes.c_long(0))
"""


@pytest.mark.linux
def test_process_is_running_until_last_thread_exits() -> None:
    """The first thread of a killed process can be a zombie while others still hold its ports and its lock."""
    with subprocess.Popen([sys.executable, "-c", _LEAVE_ONE_THREAD], stdin=subprocess.PIPE) as child:
        process = identify(child)
        wait_until(lambda: Path(f"/proc/{child.pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z")
        assert process.state() == RUNNING
        assert not process.wait(0.0)
        assert process.signal(signal.SIGKILL)
        assert process.wait(60.0)
        assert process.state() == DEAD
        assert child.poll() == -signal.SIGKILL


def test_reused_pid_is_not_signaled(child: subprocess.Popen[bytes]) -> None:
    process = identify(child)
    former = ProcessId(process.pid, process.started - 1)
    assert ProcessId(process.pid, process.started + 1).state() == DEAD
    assert former.state() == DEAD
    assert not former.signal(signal.SIGKILL)
    assert former.wait(0.0)
    assert process.state() == RUNNING


_REPLACE_BEFORE_THE_SIGNAL = """
import signal, subprocess
from pathlib import Path
from raftsim.agent.process import RUNNING, ProcessId

first, second = subprocess.Popen(["sleep", "1000"]), None

def state(process):
    global second
    first.kill()
    first.wait()
    Path("/proc/sys/kernel/ns_last_pid").write_text(str(first.pid - 1))
    second = subprocess.Popen(["sleep", "1000"])
    return RUNNING

process = ProcessId.of(first.pid)
ProcessId.state = state
process.signal(signal.SIGKILL)
second.terminate()
print(second.pid == first.pid, second.wait())
"""


@pytest.mark.integration
@pytest.mark.linux
def test_pid_reused_between_check_and_signal_is_not_signaled() -> None:
    own_pids = ["unshare", "--user", "--map-root-user", "--pid", "--fork", "--mount-proc"]
    # Choosing the next PID needs a private PID namespace and a kernel built with checkpoint/restore support.
    require_command([*own_pids, "sh", "-c", "echo 100 > /proc/sys/kernel/ns_last_pid"])
    run = subprocess.run(
        [*own_pids, sys.executable, "-c", _REPLACE_BEFORE_THE_SIGNAL], stdout=subprocess.PIPE, check=True
    )
    assert run.stdout.decode().split() == ["True", str(-signal.SIGTERM)]


def test_process_id_round_trip() -> None:
    process = ProcessId.of(os.getpid())
    assert process is not None
    assert ProcessId.parse(f"{process}\n") == process
    for text in ("", "1", "a b", "1 2 3", "-1 2", "² 1"):
        assert ProcessId.parse(text) is None


def test_process_from_an_earlier_boot_is_dead(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("raftsim.base.system.boot_id", lambda: "a" * 36)
    stored = ProcessId.parse(str(ProcessId.of(os.getpid())))
    assert stored is not None
    assert stored.state() == RUNNING
    monkeypatch.setattr("raftsim.base.system.boot_id", lambda: "b" * 36)
    assert stored.state() == DEAD
    without_boot_id = ProcessId.parse(f"{stored.pid} {stored.started}\n")
    assert without_boot_id is not None
    assert without_boot_id.state() == RUNNING


@pytest.mark.parametrize(
    ("ready_at", "result", "sleeps"), [(100, True, []), (103, True, [2, 2]), (106, False, [2, 2, 0.5])]
)
def test_polling_stops_at_the_deadline(monkeypatch: pytest.MonkeyPatch, ready_at, result, sleeps) -> None:
    slept = []
    clock = SimpleNamespace(monotonic=lambda: 100 + sum(slept), sleep=slept.append)
    monkeypatch.setattr("raftsim.agent.process.time", clock)
    assert poll_until(lambda: clock.monotonic() >= ready_at, 4.5, 2) is result
    assert slept == sleeps


def test_pid_file_format_has_an_optional_boot_id() -> None:
    texts = ["12 34", f"12 34 {'a' * 36}"]
    assert [str(ProcessId.parse(text)) for text in texts] == texts
    assert {ProcessId.parse(text) for text in texts} == {ProcessId(12, 34)}
