"""`raftsim var lock` against a scripted server: its requests, and the end of the command that it runs."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import time
from typing import Any

import pytest

from raftsim.api_client import variable_lock
from raftsim.api_client.client import Client
from raftsim.base.errors import Failure
from raftsim.ops import locked_command
from tests.agent.processes import wait_until
from tests.cli.stub import Stub
from tests.cli.terminal import COMMAND, TIMEOUT_S, environment, run

PATH = "/v1/var/jobs/worker"
ACQUIRE, RENEW, RELEASE = (f"{PATH}?lock-{operation}=true" for operation in ("acquire", "renew", "release"))
HELD = {"ModifyIndex": 12, "Lock": {"TTL": "600ms", "LockDelay": "15s", "ID": "held"}}
TTL = "-ttl=600ms"  # real servers refuse such a short one, the scripted server accepts it
FOREVER = "exec 2>/dev/null; trap 'exit 3' TERM; echo ready; while :; do sleep 0.02; done"


@pytest.fixture
def server(stub: Stub) -> Stub:
    """A server that grants the lock and all renewals."""
    for target in (ACQUIRE, RENEW, RELEASE):
        stub.on("PUT", target, HELD)
    return stub


def start(server: Stub, *args: str) -> subprocess.Popen[str]:
    return subprocess.Popen(
        [*COMMAND, "var", "lock", *args],
        env=environment(NOMAD_ADDR=server.address, SHELL="/bin/sh"),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


def ended(process: subprocess.Popen[str]) -> tuple[int, str, str]:
    out, err = process.communicate(timeout=TIMEOUT_S)
    return process.returncode, out, err


def asked(server: Stub) -> list[str]:
    return [target for _, target in server.asked]


def sent(server: Stub, target: str) -> Any:
    return next(json.loads(entry.body) for entry in server.requests if entry.target == target)


def test_an_early_return_runs_nothing(server: Stub) -> None:
    server.on("PUT", ACQUIRE, HELD, 409)
    assert run("var", "lock", "-early-return", "jobs/worker", "exit 7", NOMAD_ADDR=server.address) == (0, "", "")
    assert asked(server) == [ACQUIRE]


@pytest.mark.slow
def test_the_command_runs_while_the_lock_is_held(server: Stub) -> None:
    command = ("echo $RAFTSIM_LOCK_ID", "$RAFTSIM_LOCK_INDEX; exit 7")
    done = start(server, "-ttl=20s", "-delay=5s", "-verbose", "/jobs/worker", *command)
    assert ended(done) == (7, "Lock acquired, running the command.\nheld 12\n", "")
    assert asked(server) == [ACQUIRE, RELEASE]
    wanted = sent(server, ACQUIRE)["Lock"]
    assert (wanted["TTL"], wanted["LockDelay"], len(wanted["ID"])) == ("20s", "5s", 36)
    assert sent(server, RELEASE) == {"Lock": {"ID": "held"}}


@pytest.mark.slow
def test_it_is_renewed_until_the_command_has_ended(server: Stub) -> None:
    process = start(server, "-ttl=3s", "jobs/worker", FOREVER)  # a busy machine may renew it a second late
    wait_until(lambda: asked(server).count(RENEW) >= 4)  # longer than one time to live
    assert sent(server, RENEW) == {"Lock": {"ID": "held"}}
    process.send_signal(signal.SIGTERM)  # is forwarded to the command
    assert ended(process) == (3, "ready\n", "")
    assert asked(server)[-1] == RELEASE


@pytest.mark.slow
def test_it_waits_while_another_client_has_the_lock(server: Stub) -> None:
    server.on("PUT", ACQUIRE, {}, status=409)
    process = start(server, "-verbose", "-shell=false", "jobs/worker", "echo", "-verbose")
    wait_until(lambda: ACQUIRE in asked(server))
    server.on("PUT", ACQUIRE, HELD)
    assert ended(process) == (
        0,
        (
            "Another client holds the lock. Waiting for it to be released.\nLock acquired, running the "
            "command.\n-verbose\n"
        ),
        "",
    )


def test_a_lost_lock_ends_the_command(server: Stub) -> None:
    server.on("PUT", RENEW, "attempting to modify locked variable", status=409)
    code, out, err = ended(start(server, TTL, "jobs/worker", FOREVER))
    assert (code, out) == (3, "ready\n")
    assert err == (
        "Lock lost, stopping the command: Unexpected response code: 409 (attempting to modify locked variable)\n"
    )
    assert RELEASE not in asked(server)


def test_a_command_that_may_not_be_signalled_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    """As one that `sudo` runs. To wait for it in silence would hide that it runs without the lock."""

    def refuse(*_: object) -> None:
        raise PermissionError

    monkeypatch.setattr(os, "killpg", refuse)
    monkeypatch.setattr(locked_command, "GRACE_S", 0.01)
    with subprocess.Popen(["sleep", "30"], start_new_session=True) as child:
        try:
            with pytest.raises(Failure, match=f"process {child.pid} is still running without the lock"):
                locked_command._terminate(child)
        finally:
            child.kill()


@pytest.mark.slow
def test_a_lock_that_cannot_be_renewed_in_time_is_lost(server: Stub) -> None:
    server.on("PUT", RENEW, "No cluster leader", status=500)
    code, _, err = ended(start(server, TTL, "jobs/worker", "exec sleep 60"))
    assert (code, err) == (128 + signal.SIGTERM, "Lock lost, stopping the command: the lock wasn't renewed in time\n")


@pytest.mark.slow
def test_a_server_that_does_not_answer_ends_the_command(server: Stub) -> None:
    process = start(server, TTL, "jobs/worker", FOREVER)
    wait_until(lambda: RENEW in asked(server))
    server.hold = PATH
    assert ended(process)[0] == 3


@pytest.mark.slow
@pytest.mark.parametrize(
    ("args", "complaint"),
    [
        (["jobs/worker"], "Must supply a command to run"),
        (["-ttl=5", "jobs/worker", "true"], "Invalid -ttl: not a valid duration"),
        (["-namespace=*", "jobs/worker", "true"], 'The wildcard namespace ("*") is not valid for this command.'),
        (["-shell=false", "jobs/worker", "/no/such/program"], 'Error running "/no/such/program": No such file'),
    ],
)
def test_invalid_arguments(server: Stub, args: list[str], complaint: str) -> None:
    code, _, err = run("var", "lock", *args, NOMAD_ADDR=server.address)
    assert code == 1
    assert complaint in err
    assert ACQUIRE not in asked(server) or asked(server)[-1] == RELEASE


@pytest.mark.slow
def test_max_retry_limits_the_errors_in_a_row(server: Stub) -> None:
    server.on("PUT", ACQUIRE, "No cluster leader", status=500)
    code, _, err = run("var", "lock", "-max-retry=1", "jobs/worker", "true", NOMAD_ADDR=server.address)
    assert (code, asked(server)) == (1, [ACQUIRE, ACQUIRE])
    assert err == "Error acquiring the lock: Unexpected response code: 500 (No cluster leader)\n"
    server.on("PUT", ACQUIRE, "invalid", status=400)
    assert run("var", "lock", "jobs/worker", "true", NOMAD_ADDR=server.address).code == 1
    assert len(asked(server)) == 3


def test_a_lock_that_is_not_released_expires(server: Stub) -> None:
    server.on("PUT", RELEASE, "No cluster leader", status=500)
    code, _, err = run("var", "lock", "jobs/worker", "exit 4", NOMAD_ADDR=server.address)
    assert code == 4
    assert err == (
        "Can't release the lock, so it will be held until it expires: Unexpected response code: 500 (No cluster "
        "leader)\n"
    )


def test_a_signal_that_comes_while_the_command_starts_is_not_lost(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the command would keep running without the lock."""
    started: list[subprocess.Popen[bytes]] = []

    def slow(*args: Any, **options: Any) -> subprocess.Popen[bytes]:
        started.append(really(*args, **options))
        os.kill(os.getpid(), signal.SIGINT)
        return started[-1]

    really = subprocess.Popen
    monkeypatch.setattr("raftsim.ops.locked_command.subprocess.Popen", slow)
    lock = variable_lock.Lock(Client("http://127.0.0.1:1"), "a", ttl_s=15, delay="15s", ttl="15s")
    lock.until = time.monotonic() + 60
    assert locked_command._run(lock, ["sleep", "1000"], print) == -signal.SIGINT
    assert started[0].poll() == -signal.SIGINT
