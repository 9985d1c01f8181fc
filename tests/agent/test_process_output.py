"""Tests that an agent's output never blocks it, and that every line is either written or counted."""

import errno
import json
import os
import shutil
import socket
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from pathlib import Path
from typing import Any, BinaryIO, TextIO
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


@pytest.mark.parametrize("failing_call", range(4))
def test_log_file_resumes_after_each_step_of_a_rotation_fails(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, failing_call: int
) -> None:
    """The steps are three renames and the creation of a file. Retrying them must not delete any older file."""
    steps = ["log.2", "log.1", "log", "new"]

    def failing(function: Callable[..., Any], step_of: Callable[[Any], str]) -> Callable[..., Any]:
        def call(path: Any, *arguments: Any) -> Any:
            if step_of(path) == steps[failing_call]:
                raise OSError(errno.EBUSY, "Device or resource busy")
            return function(path, *arguments)

        return call

    with closing(RotatingFile(LogFile(tmp_path / "log", 1, 4))) as file:
        file.write([b"a", b"b", b"c"])
        with monkeypatch.context() as patch:
            patch.setattr(os, "replace", failing(os.replace, os.path.basename))
            patch.setattr(os, "open", failing(os.open, lambda _: "new"))
            for _ in range(10):
                with pytest.raises(OSError, match="busy"):
                    file.write([b"x"])
        file.write([b"d"])
    assert {path.name: path.read_text() for path in tmp_path.iterdir()} == {
        "log": "d",
        "log.1": "c",
        "log.2": "b",
        "log.3": "a",
    }


def test_rotation_recreates_a_deleted_directory(tmp_path: Path) -> None:
    path = tmp_path / "logs" / "log"
    with closing(RotatingFile(LogFile(path, 1, 0))) as file:
        file.write([b"a"])
        shutil.rmtree(path.parent)
        file.write([b"b"])
    assert path.read_text() == "b"


@pytest.mark.parametrize("destination", ["stdout", "log_file"])
@pytest.mark.parametrize(("room", "written"), [(0, []), (3, ["los"]), (5, ["lost"])])
def test_output_resumes_on_a_new_line_after_a_full_disk(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, destination: str, room: int, written: list[str]
) -> None:
    path, write = tmp_path / destination, os.write

    def write_until_full(fd: int, data: bytes) -> int:
        if (free := room - path.stat().st_size) <= 0:
            raise OSError(errno.ENOSPC, "No space left on device")
        return write(fd, data[:free])

    with (tmp_path / "stdout").open("w", encoding="utf-8") as stdout:
        monkeypatch.setattr(sys, "stdout", stdout)
        with ProcessOutput() as output:
            output.as_json = True
            stream = output.stdout if destination == "stdout" else output.open_log_file(LogFile(path, 0, 0))
            with monkeypatch.context() as patch:
                patch.setattr("raftsim.agent.output_files.os", Mock(wraps=os, write=write_until_full))
                for text in ("lost\nlost\n", "lost\n"):
                    stream.write(text)
                    assert output.flush(PATIENCE_S)
            stream.write("resumed\n")
    *before, notice, last = path.read_text().splitlines()
    assert (before, last) == (written, "resumed")
    assert json.loads(notice)["@message"].endswith("lines=3")


@pytest.mark.live
def test_agent_serves_and_resumes_its_log_after_a_failed_rotation(tmp_path: Path) -> None:
    (port,) = free_ports("127.0.0.1", 1)
    address, log, obstacle = f"127.0.0.1:{port}", tmp_path / "log", tmp_path / "log.1"
    obstacle.mkdir()  # A file can't replace a directory.
    config = tmp_path / "agent.json"
    settings = {"log_file": str(log), "log_rotate_bytes": 20_000, "log_rotate_max_files": 1, "log_level": "DEBUG"}
    config.write_text(json.dumps({**settings, "data_dir": str(tmp_path / "data"), "ports": {"http": port}}))
    with running(
        "agent", "-server", "-bootstrap-expect=1", "-bootstrap-wait=0s", "-rpc-port=0", f"-config={config}"
    ) as agent:
        agent.wait_for("entering leader state")
        wait_until(lambda: get(address, "/v1/" + "x" * 8000) and dropped_lines(address))  # logs the path
        assert get(address, "/v1/vars") == (200, b"[]")
        obstacle.rmdir()
        get(address, "/v1/" + "y" * 8000)
        wait_until(lambda: obstacle.is_file() and log.exists() and "y" * 8000 in log.read_text())
    assert "dropped log lines" in obstacle.read_text() + log.read_text()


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
