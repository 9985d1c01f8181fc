"""How commands exit: exit codes, output streams, and no traceback for any error."""

import signal
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.cli import command_tree
from raftsim.cli.arguments.go_style_options import GoGroup
from raftsim.cli.main import main
from tests.cli.stub import Stub
from tests.cli.terminal import COMMAND, TIMEOUT_S, environment

# Simulates Ctrl-C just before the standard library initializes the file object for a response.
INTERRUPT_CONSTRUCTOR = """
import socket, sys
from raftsim.cli.main import main

def interrupt(self, *args):
    raise KeyboardInterrupt

socket.SocketIO.__init__ = interrupt
sys.exit(main())
"""
# Python discards an exception from a finalizer, such as the one that runs at the end of each import.
INTERRUPT_FINALIZER = """
import socket, sys, time
from raftsim.__main__ import main

class Interrupted:
    def __del__(self):
        raise KeyboardInterrupt

def interrupt(self, *args):
    Interrupted()
    time.sleep(1000)

socket.SocketIO.__init__ = interrupt
sys.exit(main())
"""


@pytest.mark.parametrize(("command", "path"), [("var list", "/v1/vars"), ("monitor", "/v1/agent/monitor")])
def test_ctrl_c_prints_nothing(stub: Stub, command: str, path: str) -> None:
    stub.hold = path
    with subprocess.Popen(
        [*COMMAND, *command.split()],
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env=environment(NOMAD_ADDR=stub.address),
        text=True,
    ) as process:
        assert stub.arrived.wait(TIMEOUT_S)
        process.send_signal(signal.SIGINT)
        assert process.communicate(timeout=TIMEOUT_S) == ("", "")
    assert process.returncode == 130


@pytest.mark.parametrize("program", [INTERRUPT_CONSTRUCTOR, INTERRUPT_FINALIZER], ids=["constructor", "finalizer"])
def test_ctrl_c_at_an_awkward_moment_prints_nothing(stub, program):
    done = subprocess.run(
        [sys.executable, "-c", program, "var", "list"],
        capture_output=True,
        env=environment(NOMAD_ADDR=stub.address),
        text=True,
        timeout=TIMEOUT_S,
        check=False,
    )
    assert (done.returncode, done.stdout, done.stderr) == (130, "", "")


@pytest.mark.parametrize("size", [1, 3_000_000])
@pytest.mark.parametrize("command", [("var", "list"), ("operator", "api", "/v1/vars")], ids=" ".join)
def test_closed_pipe_is_not_an_error(stub: Stub, command: tuple[str, ...], size: int) -> None:
    stub.on("GET", "/v1/vars", [{"Path": "x" * size}])
    stub.hold = "/v1/vars"
    with subprocess.Popen(
        [*COMMAND, *command],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        env=environment(NOMAD_ADDR=stub.address),
    ) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        assert stub.arrived.wait(TIMEOUT_S)
        process.stdout.close()
        stub.release.set()
        assert process.stderr.read() == b""
        assert process.wait(TIMEOUT_S) == 141


@pytest.mark.parametrize("unbuffered", ["", "1"])
@pytest.mark.linux  # for /dev/full
def test_full_disk_gives_a_one_line_error(unbuffered: str) -> None:
    with open("/dev/full", "w") as full:
        done = subprocess.run(
            [*COMMAND, "version"],
            stdout=full,
            stderr=subprocess.PIPE,
            env=environment(PYTHONUNBUFFERED=unbuffered),
            text=True,
            check=False,
        )
    assert (done.returncode, done.stderr) == (1, "raftsim: [Errno 28] No space left on device\n")


def test_closed_streams_are_not_an_error() -> None:
    shell = ["sh", "-c", '"$@" >&- 2>&-', "sh", *COMMAND, "version"]
    assert subprocess.run(shell, env=environment(), timeout=TIMEOUT_S, check=False).returncode == 0


def boom() -> None:
    raise KeyError("boom")


@pytest.fixture
def buggy(monkeypatch: pytest.MonkeyPatch) -> None:
    group = GoGroup("raftsim")
    group.command("boom")(boom)
    monkeypatch.setattr(command_tree, "raftsim", group)


@pytest.mark.usefixtures("buggy")
def test_internal_error_saves_its_traceback(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "home"))
    assert main(["boom"]) == 70
    report = tmp_path / "home" / "last-crash.txt"
    out, err = capsys.readouterr()
    assert out == ""
    assert "internal error: KeyError: 'boom'" in err
    assert str(report) in err
    assert "Traceback" not in err
    assert "in boom" in report.read_text()


@pytest.mark.usefixtures("buggy")
def test_internal_error_reports_an_unwritable_crash_file(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "file").touch()
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path / "file"))
    assert main(["boom"]) == 70
    assert "Can't save the details" in capsys.readouterr().err
