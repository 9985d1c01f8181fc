"""Runs a `raftsim` command that gets SIGKILL in the middle of its work.

    python -m tests.local_cluster.killed_command STEP CALLS ARGUMENT...

A step is something that other processes can notice: a change to the state directory, a lock, a new process, or a
request that isn't a read. The signal comes after CALLS more function calls and returns from the start of step STEP.
"""

import os
import signal
import sys
from itertools import count

_FILE_EVENTS = ("open", "os.mkdir", "os.remove", "os.rename", "os.rmdir")


def command(step, calls, *arguments):
    return [sys.executable, "-m", __name__, str(step), str(calls), *arguments]


def _is_step(event, arguments):
    if event in _FILE_EVENTS:
        is_read = event == "open" and not arguments[2] & (os.O_WRONLY | os.O_RDWR)
        return not is_read and str(arguments[0]).startswith(os.environ["RAFTSIM_HOME"])
    if event == "http.client.send":
        return bytes(arguments[1]).startswith((b"PUT", b"POST", b"DELETE"))
    return event in ("fcntl.flock", "subprocess.Popen")


def _kill_at(step, calls):
    steps_seen, calls_seen = count(1), count()

    def on_call(*_):
        if next(calls_seen) == calls:
            os.kill(os.getpid(), signal.SIGKILL)

    def on_event(event, arguments):
        if _is_step(event, arguments) and next(steps_seen) == step:
            sys.setprofile(on_call)

    sys.addaudithook(on_event)


if __name__ == "__main__":
    from raftsim.cli.main import main

    _kill_at(int(sys.argv.pop(1)), int(sys.argv.pop(1)))
    sys.exit(main())
