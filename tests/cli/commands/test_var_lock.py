"""`raftsim var lock` against a scripted server: its requests, and how it stops the child process."""

import json
import signal
import subprocess
from typing import Any

import pytest

from tests.cli.stub import Stub
from tests.cli.terminal import COMMAND, TIMEOUT_S, environment, run
from tests.polling import wait_until

pytestmark = pytest.mark.integration

PATH = "/v1/var/jobs/worker"
ACQUIRE, RENEW, RELEASE = (f"{PATH}?lock-{operation}=true" for operation in ("acquire", "renew", "release"))
HELD = {"ModifyIndex": 12, "Lock": {"TTL": "600ms", "LockDelay": "15s", "ID": "held"}}
TTL = "-ttl=4s"  # too short for real servers, but long enough to start the command on a busy machine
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


def wait_for_exit(process: subprocess.Popen[str]) -> tuple[int, str, str]:
    out, err = process.communicate(timeout=TIMEOUT_S)
    return process.returncode, out, err


def wait_until_ready(process: subprocess.Popen[str]) -> None:
    assert process.stdout is not None
    assert process.stdout.readline() == "ready\n"


def request_targets(server: Stub) -> list[str]:
    return [target for _, target in server.asked]


def sent(server: Stub, target: str) -> Any:
    return next(json.loads(entry.body) for entry in server.requests if entry.target == target)


def test_early_return_skips_the_command(server: Stub) -> None:
    server.on("PUT", ACQUIRE, HELD, 409)
    assert run("var", "lock", "-early-return", "jobs/worker", "exit 7", NOMAD_ADDR=server.address) == (0, "", "")
    assert request_targets(server) == [ACQUIRE]


def test_command_runs_while_the_lock_is_held(server: Stub) -> None:
    command = ("echo $RAFTSIM_LOCK_ID", "$RAFTSIM_LOCK_INDEX; exit 7")
    done = start(server, "-ttl=20s", "-delay=5s", "-verbose", "/jobs/worker", *command)
    assert wait_for_exit(done) == (7, "Lock acquired, running the command.\nheld 12\n", "")
    assert request_targets(server) == [ACQUIRE, RELEASE]
    wanted = sent(server, ACQUIRE)["Lock"]
    assert (wanted["TTL"], wanted["LockDelay"], len(wanted["ID"])) == ("20s", "5s", 36)
    assert sent(server, RELEASE) == {"Lock": {"ID": "held"}}


def test_lock_is_renewed_until_the_command_exits(server: Stub) -> None:
    process = start(server, "-ttl=3s", "jobs/worker", FOREVER)  # a busy machine may renew it a second late
    wait_until(lambda: request_targets(server).count(RENEW) >= 4)  # longer than one time to live
    assert sent(server, RENEW) == {"Lock": {"ID": "held"}}
    process.send_signal(signal.SIGTERM)  # is forwarded to the command
    assert wait_for_exit(process) == (3, "ready\n", "")
    assert request_targets(server)[-1] == RELEASE


def test_acquire_waits_for_the_current_holder(server: Stub) -> None:
    server.on("PUT", ACQUIRE, {}, status=409)
    process = start(server, "-verbose", "-shell=false", "jobs/worker", "echo", "-verbose")
    wait_until(lambda: ACQUIRE in request_targets(server))
    server.on("PUT", ACQUIRE, HELD)
    code, out, err = wait_for_exit(process)
    assert (code, err) == (0, "")
    assert "Waiting" in out
    assert out.endswith("\n-verbose\n")


def test_lost_lock_terminates_the_command(server: Stub) -> None:
    process = start(server, TTL, "jobs/worker", FOREVER)
    wait_until_ready(process)
    server.on("PUT", RENEW, "attempting to modify locked variable", status=409)
    code, _, err = wait_for_exit(process)
    assert code == 3
    assert "Lock lost" in err
    assert "409" in err
    assert RELEASE not in request_targets(server)


def test_renewal_timeout_terminates_the_command(server: Stub) -> None:
    server.on("PUT", RENEW, "No cluster leader", status=500)
    code, _, err = wait_for_exit(start(server, TTL, "jobs/worker", "exec sleep 60"))
    assert code == 128 + signal.SIGTERM
    assert "renewed in time" in err


def test_unresponsive_server_terminates_the_command(server: Stub) -> None:
    process = start(server, TTL, "jobs/worker", FOREVER)
    wait_until_ready(process)
    server.hold = PATH
    assert wait_for_exit(process)[0] == 3


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (["jobs/worker"], "Must supply a command to run"),
        (["-ttl=5", "jobs/worker", "true"], "Invalid -ttl: not a valid duration"),
        (["-namespace=*", "jobs/worker", "true"], 'The wildcard namespace ("*") is not valid for this command.'),
        (["-shell=false", "jobs/worker", "/no/such/program"], 'Error running "/no/such/program": No such file'),
    ],
)
def test_invalid_arguments(server: Stub, args: list[str], message: str) -> None:
    code, _, err = run("var", "lock", *args, NOMAD_ADDR=server.address)
    assert code == 1
    assert message in err
    assert ACQUIRE not in request_targets(server) or request_targets(server)[-1] == RELEASE


def test_max_retry_limits_consecutive_errors(server: Stub) -> None:
    server.on("PUT", ACQUIRE, "No cluster leader", status=500)
    code, _, err = run("var", "lock", "-max-retry=1", "jobs/worker", "true", NOMAD_ADDR=server.address)
    assert (code, request_targets(server)) == (1, [ACQUIRE, ACQUIRE])
    assert err == "Error acquiring the lock: Unexpected response code: 500 (No cluster leader)\n"
    server.on("PUT", ACQUIRE, "invalid", status=400)
    assert run("var", "lock", "jobs/worker", "true", NOMAD_ADDR=server.address).code == 1
    assert len(request_targets(server)) == 3


def test_failed_release_preserves_the_exit_code(server: Stub) -> None:
    server.on("PUT", RELEASE, "No cluster leader", status=500)
    code, _, err = run("var", "lock", "jobs/worker", "exit 4", NOMAD_ADDR=server.address)
    assert code == 4
    assert "release" in err
    assert "No cluster leader" in err


def test_command_inherits_streams_and_exact_arguments(server: Stub) -> None:
    command = ("-shell=false", "jobs/worker", "sh", "-c", 'cat; printf %s "$0" >&2', "caf\u00e9 *")
    assert run("var", "lock", *command, stdin="input", NOMAD_ADDR=server.address) == (0, "input", "caf\u00e9 *")
