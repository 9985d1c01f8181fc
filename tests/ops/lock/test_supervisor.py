"""A `var lock` job ends before its lock is free, however `var lock`, its supervisor, or the job's shell ends."""

import os
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from raftsim.api_client.client import Client
from raftsim.api_client.variable_lock import Lock
from raftsim.base import system
from raftsim.base.errors import Failure
from raftsim.ops.lock import locked_command
from tests.cli.stub import Stub
from tests.cli.terminal import TIMEOUT_S, environment
from tests.polling import wait_until

pytestmark = pytest.mark.integration

ACQUIRE, RENEW, RELEASE = (f"/v1/var/job?lock-{operation}=true" for operation in ("acquire", "renew", "release"))
# The worker records the signals that it gets, and runs until the test removes its script.
WORKER = """
import os, signal, time
for number in (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT, signal.SIGHUP):
    signal.signal(number, lambda number, _: open(signal.Signals(number).name, "w").close())
os.symlink(str(os.getpid()), "worker")
while os.path.exists("worker.py"):
    time.sleep(0.02)
"""
# Run raftsim as a terminal's foreground job would, even if the tests ignore SIGQUIT.
RAFTSIM = """
import resource, signal, sys
from raftsim.cli.main import main
signal.signal(signal.SIGQUIT, signal.SIG_DFL)
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
sys.exit(main())
"""
PYTHON = shlex.quote(sys.executable)
BEHIND_A_SHELL = f"{PYTHON} worker.py; echo finished"
IN_THE_BACKGROUND = f"{PYTHON} worker.py & exit 7"
IN_ANOTHER_GROUP = f"{PYTHON} -c 'import os; os.setpgid(0, 0); import worker' & exit 7"


class Holder:
    """A `var lock` process whose job has started a worker."""

    def __init__(self, server: Stub, directory: Path, command: str) -> None:
        self.server = server
        self.directory = directory
        (directory / "worker.py").write_text(WORKER)
        self.process = subprocess.Popen(
            [sys.executable, "-c", RAFTSIM, "var", "lock", "-ttl=6s", "job", f"echo $PPID >supervisor; {command}"],
            cwd=directory,
            env=environment(NOMAD_ADDR=server.address, SHELL="/bin/sh"),
            stdin=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
            process_group=0,
        )

    @property
    def worker(self) -> int:
        return int((self.directory / "worker").readlink().name)

    @property
    def supervisor(self) -> int:
        return int((self.directory / "supervisor").read_text())

    def requests(self, target: str) -> int:
        return self.server.asked.count(("PUT", target))

    def is_working(self) -> bool:
        info = system.process_info(self.worker)
        return info is not None and not info.has_ended

    def wait_for_signal(self, number: signal.Signals) -> None:
        wait_until((self.directory / number.name).exists)

    def assert_lock_is_kept(self) -> None:
        renewals = self.requests(RENEW)
        wait_until(lambda: self.requests(RENEW) > renewals or self.process.poll() is not None)
        assert (self.process.poll(), self.is_working(), self.requests(RELEASE)) == (None, True, 0)

    def let_worker_exit(self) -> None:
        (self.directory / "worker.py").unlink(missing_ok=True)

    def result(self) -> tuple[int, str]:
        """Wait for `var lock` and everything that shares its stderr, and return its exit code and that output."""
        _, errors = self.process.communicate(timeout=TIMEOUT_S)
        return self.process.returncode, errors


Hold = Callable[[str], Holder]


@pytest.fixture
def hold(tmp_path: Path) -> Iterator[Hold]:
    server = Stub()
    for target in (ACQUIRE, RENEW, RELEASE):
        server.on("PUT", target, {"ModifyIndex": 12, "Lock": {"ID": "held"}})
    holders: list[Holder] = []

    def start(command: str) -> Holder:
        holders.append(Holder(server, tmp_path, command))
        wait_until((tmp_path / "worker").is_symlink)
        return holders[-1]

    yield start
    for holder in holders:
        holder.let_worker_exit()
        holder.process.kill()
        with suppress(ValueError):  # The test has already read the result.
            holder.result()
    server.close()


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT, signal.SIGQUIT, signal.SIGHUP])
def test_lock_is_kept_while_a_signaled_job_cleans_up(hold: Hold, number: signal.Signals) -> None:
    holder = hold(BEHIND_A_SHELL)
    os.killpg(holder.process.pid, number)
    holder.wait_for_signal(number)
    holder.assert_lock_is_kept()
    holder.let_worker_exit()
    holder.result()
    assert holder.requests(RELEASE) == 1


@pytest.mark.parametrize("command", [IN_THE_BACKGROUND, IN_ANOTHER_GROUP], ids=["background", "another group"])
def test_worker_that_outlives_its_shell_is_part_of_the_job(hold: Hold, command: str) -> None:
    holder = hold(command)
    holder.assert_lock_is_kept()
    holder.process.terminate()
    holder.wait_for_signal(signal.SIGTERM)
    holder.let_worker_exit()
    assert holder.result() == (7, "")
    assert holder.requests(RELEASE) == 1


def test_paused_job_is_resumed_to_handle_a_signal(hold: Hold) -> None:
    holder = hold(BEHIND_A_SHELL)
    os.killpg(os.getpgid(holder.worker), signal.SIGSTOP)
    holder.process.terminate()
    holder.wait_for_signal(signal.SIGTERM)


def test_job_is_stopped_when_var_lock_is_killed(hold: Hold) -> None:
    holder = hold(BEHIND_A_SHELL)
    os.killpg(holder.process.pid, signal.SIGKILL)
    holder.wait_for_signal(signal.SIGTERM)
    wait_until(lambda: not holder.is_working())
    assert holder.result() == (-signal.SIGKILL, "")


def test_job_is_stopped_while_var_lock_is_paused(hold: Hold) -> None:
    holder = hold(BEHIND_A_SHELL)
    os.killpg(holder.process.pid, signal.SIGSTOP)
    holder.wait_for_signal(signal.SIGTERM)
    wait_until(lambda: not holder.is_working())
    os.killpg(holder.process.pid, signal.SIGCONT)
    code, errors = holder.result()
    assert code == 128 + signal.SIGTERM
    assert "wasn't renewed" in errors


def test_worker_can_clean_up_after_the_lock_is_lost(hold: Hold) -> None:
    holder = hold(f"trap 'exit 0' TERM; (trap : TERM; {PYTHON} worker.py; : >cleaned) & wait")
    holder.server.on("PUT", RENEW, "lost", status=409)
    holder.wait_for_signal(signal.SIGTERM)
    holder.let_worker_exit()
    assert holder.result()[0] == 1
    assert (holder.directory / "cleaned").exists()
    assert holder.requests(RELEASE) == 0


def test_supervisor_survives_termination_signals(hold: Hold) -> None:
    holder = hold(IN_THE_BACKGROUND)
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGQUIT, signal.SIGHUP):
        os.kill(holder.supervisor, number)
    holder.assert_lock_is_kept()
    holder.let_worker_exit()
    assert holder.result() == (7, "")


def test_var_lock_stops_the_job_when_the_supervisor_is_killed(hold: Hold) -> None:
    holder = hold(BEHIND_A_SHELL)
    holder.assert_lock_is_kept()
    os.kill(holder.supervisor, signal.SIGKILL)
    wait_until(lambda: holder.requests(RELEASE))
    assert not holder.is_working()
    code, errors = holder.result()
    assert code == 1
    assert "supervisor process exited" in errors


def lock_until(deadline: float) -> Lock:
    lock = Lock(Client("http://127.0.0.1:1"), "job", ttl_s=15, delay="15s", ttl="15s")
    lock.until = deadline
    return lock


def test_job_does_not_start_after_the_deadline(tmp_path: Path) -> None:
    result = locked_command._run(lock_until(0), ["touch", str(tmp_path / "ran")], print)
    assert isinstance(result, Failure)
    assert "wasn't renewed" in str(result)
    assert not (tmp_path / "ran").exists()


def test_signal_during_job_start_is_forwarded(monkeypatch: pytest.MonkeyPatch) -> None:
    popen = subprocess.Popen

    def interrupted(*args: object, **options: object) -> object:
        os.kill(os.getpid(), signal.SIGINT)
        return popen(*args, **options)

    monkeypatch.setattr(subprocess, "Popen", interrupted)
    assert locked_command._run(lock_until(float("inf")), ["sleep", "1000"], print) == -signal.SIGINT
