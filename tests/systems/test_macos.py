"""Test macOS-specific behavior under emulation."""

import json
import os
import signal
import subprocess
import sys

import pytest

from tests.agent.processes import PATIENCE_S, alive
from tests.polling import wait_until
from tests.prerequisites import not_applicable
from tests.systems import imitating

pytestmark = [pytest.mark.skipif(sys.platform != "linux", reason=not_applicable("emulation needs Linux"))]
ENVIRONMENT = os.environ | imitating("macos")


def printed(program: str) -> list[str]:
    command = [sys.executable, "-c", f"from raftsim.base import system\n{program}"]
    return subprocess.check_output(command, env=ENVIRONMENT, text=True, timeout=PATIENCE_S).splitlines()


@pytest.mark.parametrize(
    "code",
    ["os.fdatasync", "open('/proc/self/stat')", "ctypes.CDLL(None).prctl", "socket.socket().bind(('127.0.0.2', 0))"],
)
def test_emulation_hides_linux_features_only_from_raftsim(code: str) -> None:
    program = f"""
import ctypes, os, socket
for __package__ in ("raftsim.agent", "tests.agent"):
    try:
        {code}
        print("works")
    except (AttributeError, OSError):
        print("fails")
"""
    assert printed(program) == ["fails", "works"]


def test_emulation_survives_interpreter_optimizations() -> None:
    program = """
import sys
__package__ = "raftsim"
print({sys.platform for _ in range(10_000)})
"""
    assert printed(program) == ["{'darwin'}"]


_SYNC = """
import errno, os, tempfile, types
from pathlib import Path
from raftsim.agent.server_files import write_durably
from raftsim.server.storage.file_system import OS_FILES
from raftsim.server.storage.files import OsDirectory, publish

def control(fd, command):
    print(command)
    if error:
        raise OSError(error, "")

error = {error}
system.fcntl = types.SimpleNamespace(fcntl=control, F_FULLFSYNC="F_FULLFSYNC")
os.fsync = lambda fd: print("fsync")
with tempfile.TemporaryDirectory() as directory:
    try:
        {write}
    except OSError as failed:
        print(errno.errorcode[failed.errno])
"""


@pytest.mark.parametrize(
    "write", ["publish(OsDirectory(Path(directory)), 'a', b'a')", "write_durably(Path(directory, 'a'), 'a', OS_FILES)"]
)
@pytest.mark.parametrize(
    ("error", "calls"),
    [
        ("0", ["F_FULLFSYNC"] * 2),
        ("errno.ENOTSUP", ["F_FULLFSYNC", "fsync"] * 2),
        ("errno.EIO", ["F_FULLFSYNC", "EIO"]),  # `fsync` might hide the loss
    ],
)
def test_file_and_directory_are_synced_with_fullfsync(write: str, error: str, calls: list[str]) -> None:
    assert printed(_SYNC.format(write=write, error=error)) == calls


def test_open_file_limit_and_resident_memory() -> None:
    program = """
import json, resource
most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (256, most))
limits = system.raise_open_file_limit(65_536), resource.getrlimit(resource.RLIMIT_NOFILE)[0], min(most, 10_240)
print(json.dumps([limits, system.resident_memory()]))
"""
    limits, memory_bytes = json.loads(printed(program)[0])
    assert len(set(limits)) == 1
    assert 1 << 20 < memory_bytes < 1 << 30


def test_process_exits_with_parent() -> None:
    imports = "import os, time; from raftsim.base import system"
    child = f"{imports}; system.die_with_parent(); print(os.getpid()); time.sleep(600)"
    parent = [sys.executable, "-c", f"import subprocess, sys; subprocess.run([sys.executable, '-uc', {child!r}])"]
    with subprocess.Popen(parent, env=ENVIRONMENT, stdout=subprocess.PIPE) as process:
        pid = int(process.stdout.readline())
        assert alive(pid)
        process.send_signal(signal.SIGKILL)
    wait_until(lambda: not alive(pid))
