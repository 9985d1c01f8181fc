"""Tests that an agent's output never blocks it, and that every line is either written or counted."""

import json
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import BinaryIO, TextIO
from unittest.mock import Mock

import pytest

from raftsim.agent.config import LogFile
from raftsim.agent.free_ports import free_ports
from raftsim.agent.output_files import RotatingFile
from raftsim.agent.output_queue import MAX_QUEUED_BYTES, OutputQueue
from raftsim.agent.process_output import ProcessOutput
from tests.agent.processes import PATIENCE_S, REAL, get, running
from tests.polling import wait_until

Pipe = tuple[BinaryIO, TextIO]


def dropped_lines(address: str) -> float:
    gauges = json.loads(get(address, "/v1/metrics")[1])["Gauges"]
    return next(gauge["Value"] for gauge in gauges if gauge["Name"] == "nomad.runtime.dropped_log_lines")


@pytest.fixture
def full_pipe() -> Iterator[Pipe]:
    """A pipe that's filled with blank lines."""
    read_fd, write_fd = os.pipe()
    os.set_blocking(write_fd, False)
    with suppress(BlockingIOError):
        while True:
            os.write(write_fd, b"\n" * 512)
    os.set_blocking(write_fd, True)
    with open(read_fd, "rb") as reader, open(write_fd, "w", encoding="utf-8") as writer:
        yield reader, writer


@pytest.mark.parametrize("blocking", [True, False])
def test_stalled_pipe_drops_and_reports_the_oldest_lines(
    full_pipe: Pipe, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, blocking: bool
) -> None:
    reader, writer = full_pipe
    os.set_blocking(writer.fileno(), blocking)
    monkeypatch.setattr(sys, "stdout", writer)
    monkeypatch.setattr(sys, "stderr", writer)
    count = 2 * MAX_QUEUED_BYTES // 1000
    with ProcessOutput() as output:
        output.as_json = True
        for _ in range(count):
            sys.stdout.write("x" * 999 + "\n")
        sys.stderr.write("fatal\n")
        output.open_log_file(LogFile(tmp_path / "log", 0, 0)).write("unaffected\n")
        wait_until(lambda: (tmp_path / "log").read_text() == "unaffected\n")
        lines = list(iter(reader.readline, b"fatal\n"))
    assert sys.stdout is writer
    notices = [json.loads(line)["@message"] for line in lines if line.startswith(b"{")]
    reported = sum(int(notice.partition("lines=")[2]) for notice in notices)
    assert 0 < reported == output.dropped_lines() == count - sum(line.startswith(b"x") for line in lines)


def test_failed_writes_are_reported_once_writing_works() -> None:
    write = Mock(side_effect=[OSError, OSError, None, None])
    with closing(OutputQueue(write, lambda lines: b"%d" % lines)) as queue:
        for message in (b"a\nb\n", b"c\n", b"d\n", b"e\n"):
            queue.put(message)
            assert queue.wait_until_empty(PATIENCE_S)
    assert [call.args[0] for call in write.call_args_list[2:]] == [[b"3", b"d\n"], [b"e\n"]]


def test_flush_timeout_skips_to_the_last_lines(full_pipe: Pipe, monkeypatch: pytest.MonkeyPatch) -> None:
    reader, writer = full_pipe
    monkeypatch.setattr(sys, "stdout", writer)
    with ProcessOutput() as output:
        for _ in range(500):
            sys.stdout.write("x" * 999 + "\n")
        sys.stdout.write("fatal\n")
        assert not output.flush(0)
        assert sum(line.startswith(b"x") for line in iter(reader.readline, b"fatal\n")) < 50


def test_closed_stdout_is_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stdout", None)
    with ProcessOutput() as output:
        output.stdout.write("line\n")
    assert sys.stdout is None


@pytest.mark.parametrize(("max_files", "kept"), [(1, ["g", "ef"]), (0, ["g", "ef", "cd", "ab"])])
def test_log_file_rotation(tmp_path: Path, max_files: int, kept: list[str]) -> None:
    settings = LogFile(tmp_path / "var" / "log" / "agent.log", 2, max_files)
    for batch in (b"a", b"b c d e f", b"g"):
        with closing(RotatingFile(settings)) as file:
            file.write(batch.split())
    assert [path.read_text() for path in sorted(settings.path.parent.iterdir())] == kept


@pytest.mark.live
def test_agent_serves_and_stops_while_its_output_is_stalled(full_pipe: Pipe, tmp_path: Path) -> None:
    _, writer = full_pipe
    read_fd, write_fd = os.pipe()
    options = ["-dev", f"-data-dir={tmp_path}", "-http-port=0", "-rpc-port=0", "-log-level=DEBUG"]
    command = [*REAL, "agent", *options, f"-ready-fd={write_fd}"]
    with subprocess.Popen(command, stdout=writer, stderr=writer, pass_fds=[write_fd]) as agent:
        try:
            os.close(write_fd)
            with open(read_fd, "rb") as ready:
                address = json.load(ready)["http"]
            assert dropped_lines(address) == 0
            for _ in range(10_000):
                get(address, "/v1/" + "x" * 8000)  # logs the path
                if dropped_lines(address):
                    break
            assert dropped_lines(address) > 0
            agent.terminate()
            assert agent.wait(PATIENCE_S) == 1
        finally:
            agent.kill()


@pytest.mark.live
def test_waiting_agent_shows_its_warnings(tmp_path: Path) -> None:
    serf, absent = free_ports("127.0.0.1", 2)
    config = tmp_path / "agent.json"
    config.write_text(json.dumps({"data_dir": str(tmp_path / "data"), "ports": {"serf": serf}}))
    options = ["-server", "-bootstrap-expect=3", "-http-port=0", "-rpc-port=0", f"-retry-join=127.0.0.1:{absent}"]
    with socket.create_server(("127.0.0.1", serf)), running("agent", f"-config={config}", *options) as agent:
        agent.wait_for("Joining cluster")
        agent.wait_for("ports.serf: can't listen")
