"""A supervised command's result, and that none of its processes is left behind."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from raftsim.agent.process import ProcessId, poll_until
from raftsim.base import system
from raftsim.base.command_result import CommandResult
from raftsim.base.supervised_command import MAX_OUTPUT_CHARS, CommandSpec, SupervisedCommand

pytestmark = pytest.mark.integration

# A child, and a daemon in another session. The file is complete once it exists.
FAMILY = "sleep 600 & echo $! > new; setsid sh -c 'sleep 600 & echo $! >> new'; echo $$ >> new; mv new pids"
linux_only = pytest.mark.skipif(not system.IS_LINUX, reason="only Linux lets a process adopt daemons")


def start(script, directory, timeout_s=60.0, **variables):
    return SupervisedCommand(CommandSpec(["/bin/sh", "-c", script], str(directory), os.environ | variables, timeout_s))


def result_of(command):
    assert poll_until(lambda: command.result() is not None, 60, 0.01)
    return command.result()


def family(directory: Path):
    assert poll_until((directory / "pids").exists, 60, 0.01)
    pids = [int(pid) for pid in (directory / "pids").read_text().split()]
    assert len(pids) == 3
    return pids


def survivors(pids):
    return [pid for pid in pids if (process := ProcessId.of(pid)) and not process.wait(0)]


@pytest.mark.parametrize(("ending", "exit_code"), [("exit 3", 3), ("kill -9 $$", 137)])
def test_result_has_the_exit_code_and_both_streams(tmp_path, ending, exit_code):
    result = result_of(start(f"cat; echo one; echo two >&2; {ending}", tmp_path))
    assert result == CommandResult(exit_code, "one\ntwo\n")


def test_only_the_end_of_the_output_is_kept_without_secrets(tmp_path):
    script = 'yes "$MY_TOKEN" | head -n 100000; printf "\\377end"'
    output = result_of(start(script, tmp_path, MY_TOKEN="open-sesame")).output
    assert len(output) == MAX_OUTPUT_CHARS
    assert output.endswith("REDACTED\n\ufffdend")
    assert "sesame" not in output


def test_command_that_never_stops_printing_times_out(tmp_path):
    assert result_of(start("yes", tmp_path, timeout_s=0.1)).exit_code is None


def test_missing_program_is_an_error(tmp_path):
    command = SupervisedCommand(CommandSpec(["./missing"], str(tmp_path), {}, 60))
    assert result_of(command) == CommandResult(error="No such file or directory")


@linux_only
def test_no_process_outlives_the_command(tmp_path):
    assert result_of(start(FAMILY, tmp_path)).exit_code == 0
    assert not survivors(family(tmp_path))


@linux_only
def test_stopping_ends_every_process(tmp_path):
    command = start(f"{FAMILY}; wait", tmp_path)
    pids = family(tmp_path)
    assert survivors(pids) == pids
    command.stop()
    assert not survivors(pids)


@linux_only
def test_no_process_outlives_a_killed_caller(tmp_path):
    program = (
        "import os, sys; from raftsim.base.supervised_command import CommandSpec, SupervisedCommand;"
        "command = SupervisedCommand(CommandSpec(sys.argv[1:], '.', dict(os.environ), 600)); input()"
    )
    arguments = [sys.executable, "-c", program, "/bin/sh", "-c", f"{FAMILY}; wait"]
    with subprocess.Popen(arguments, cwd=tmp_path, stdin=subprocess.PIPE) as caller:
        pids = family(tmp_path)
        caller.send_signal(signal.SIGKILL)
    assert poll_until(lambda: not survivors(pids), 60, 0.01)
