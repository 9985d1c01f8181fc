"""Tests for service manager notifications and the agent's signal handling."""

import json
import os
import resource
import signal
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from raftsim.agent.systemd_notify import READY, notify
from tests.agent.processes import PATIENCE_S, get, raftsim, running
from tests.polling import wait_until

pytestmark = pytest.mark.live


@pytest.fixture
def manager(socket_directory: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[socket.socket]:
    """Provide the socket that NOTIFY_SOCKET points to."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as found:
        found.bind(str(socket_directory / "notify"))
        found.settimeout(30)
        monkeypatch.setenv("NOTIFY_SOCKET", str(socket_directory / "notify"))
        yield found


def config_file(tmp_path: Path, text: str = "") -> Path:
    path = tmp_path / "agent.yaml"
    path.write_text(f"name: n1\nports: {{http: 0, rpc: 0}}\n{text}")
    return path


def test_service_manager_is_notified_of_start_reload_and_stop(manager: socket.socket, tmp_path: Path) -> None:
    path = config_file(tmp_path)
    with running("agent", "-dev", f"-data-dir={tmp_path}/data", f"-config={path}") as agent:
        assert manager.recv(200) == b"READY=1"
        agent.wait_for("raftsim agent started!")
        agent.process.send_signal(signal.SIGHUP)
        state, _, time = manager.recv(200).decode().partition("\n")
        assert state == "RELOADING=1"
        assert time.removeprefix("MONOTONIC_USEC=").isdigit()
        assert manager.recv(200) == b"READY=1"
        path.write_text("nmae: x\n")
        agent.process.send_signal(signal.SIGHUP)
        assert manager.recv(200).startswith(b"RELOADING=1")
        assert manager.recv(200) == b"READY=1"
        agent.wait_for("nmae: unknown key")
        assert agent.end(signal.SIGTERM) == 1
        assert manager.recv(200) == b"STOPPING=1"


@pytest.mark.linux
def test_notify_supports_abstract_sockets(monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(f"\0raftsim-test-notify-{os.getpid()}")
        monkeypatch.setenv("NOTIFY_SOCKET", f"@raftsim-test-notify-{os.getpid()}")
        notify(READY)
        assert manager.recv(100) == b"READY=1"


def test_missing_service_manager_is_not_fatal(
    socket_directory: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setenv("NOTIFY_SOCKET", str(socket_directory / "missing"))
    notify(READY)
    assert "No such file or directory" in caplog.text
    monkeypatch.delenv("NOTIFY_SOCKET")
    notify(READY)
    assert len(caplog.records) == 1


def test_sighup_applies_live_keys_and_reports_the_rest(tmp_path: Path) -> None:
    path = config_file(tmp_path, "log_level: ERROR\n")
    with running("agent", "-dev", f"-config={path}") as agent:
        http = agent.wait_for("Bind Addrs: ").partition("[")[2].partition("]")[0]
        agent.wait_for("agent started!")
        assert json.loads(get(http, "/v1/agent/self")[1])["config"]["HTTPAPIResponseHeaders"] == {}
        config_file(tmp_path, "log_level: DEBUG\nregion: eu\nhttp_api_response_headers: {X-A: b}\n")
        agent.process.send_signal(signal.SIGHUP)
        agent.wait_for("==> Reloading configuration...")
        assert "restart" in agent.wait_for("WARNING: region")
        found: dict[str, object] = {}

        def is_reloaded() -> bool:
            found.update(json.loads(get(http, "/v1/agent/self")[1])["config"])
            return found["LogLevel"] == "DEBUG"

        wait_until(is_reloaded)
        assert (found["HTTPAPIResponseHeaders"], found["Region"]) == ({"X-A": "b"}, "global")
        wait_until(lambda: get(http, "/v1/regions") and "[DEBUG]" in agent.output)


def test_sigusr1_dumps_the_state(tmp_path: Path) -> None:
    with running("agent", "-dev", f"-config={config_file(tmp_path)}") as agent:
        agent.wait_for("entering leader state")
        agent.process.send_signal(signal.SIGUSR1)
        assert json.loads(agent.wait_for('"cluster_id"'))["role"] == "leader"


def test_log_is_also_written_to_a_file(tmp_path: Path) -> None:
    path = config_file(tmp_path, f"log_file: {tmp_path}/logs/\nlog_rotate_bytes: 400\nlog_rotate_max_files: 2\n")
    with running("agent", "-dev", f"-config={path}", "-log-level=DEBUG") as agent:
        agent.wait_for("entering leader state")
        assert agent.end(signal.SIGTERM) == 1
    files = sorted((tmp_path / "logs").iterdir())
    assert 1 <= len(files) <= 3
    assert files[0].name == "raftsim.log"
    lines = [line for file in reversed(files) for line in file.read_text().splitlines()]
    assert lines == [line for line in agent.lines if "raftsim." in line and "[" in line][-len(lines) :]
    assert all(file.stat().st_size <= 400 for file in files)


@pytest.mark.linux
def test_unwritable_log_file_is_a_one_line_error(tmp_path: Path) -> None:
    path = config_file(tmp_path, "log_file: /proc/nowhere/a.log\n")
    result = raftsim("agent", "-dev", f"-config={path}")
    assert result.returncode == 1
    assert result.stderr == "==> Error starting agent: /proc/nowhere: No such file or directory\n"


def test_clients_cannot_exhaust_the_file_descriptors_that_the_log_needs(tmp_path: Path) -> None:
    """With a limit of 64 open files, only some of 60 clients are accepted, and writes still succeed."""

    def few_files() -> None:
        resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))

    with running("agent", "-dev", f"-config={config_file(tmp_path)}", preexec_fn=few_files) as agent:
        agent.wait_for("entering leader state")
        host, _, port = agent.wait_for("Bind Addrs: ").partition("[")[2].partition("]")[0].partition(":")
        with ExitStack() as stack:
            for _ in range(60):
                client = stack.enter_context(socket.create_connection((host, int(port)), timeout=30))
                client.sendall(b"GET /v1/reg")  # an incomplete request, so that no connection is idle
                last = client
            assert last.recv(100).startswith(b"HTTP/1.1 503 ")
        wait_until(lambda: get(f"{host}:{port}", "/v1/status/leader")[0] == 200)


def test_agent_keeps_running_when_its_output_is_closed(tmp_path: Path) -> None:
    ready, ready_writer = os.pipe()
    command = [sys.executable, "-m", "raftsim", "agent", "-dev", f"-config={config_file(tmp_path)}"]
    with (
        (tmp_path / "stderr").open("wb") as stderr,
        subprocess.Popen(
            [*command, f"-ready-fd={ready_writer}"], stdout=subprocess.PIPE, stderr=stderr, pass_fds=(ready_writer,)
        ) as agent,
        os.fdopen(ready) as reader,
    ):
        os.close(ready_writer)
        assert agent.stdout is not None
        agent.stdout.close()
        http = json.loads(reader.readline())["http"]
        wait_until(lambda: get(http, "/v1/status/leader")[0] == 200)
        agent.send_signal(signal.SIGUSR1)
        agent.send_signal(signal.SIGHUP)
        assert get(http, "/v1/raftsim/status")[0] == 200
        agent.send_signal(signal.SIGTERM)
        agent.wait(PATIENCE_S)
    assert (tmp_path / "stderr").read_text() == ""
