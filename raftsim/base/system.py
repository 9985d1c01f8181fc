"""The differences between Linux, macOS and Windows, with a function for each.

Windows runs simulations and clients, but no real servers. Code that needs Unix takes its names from here, as in
`system.SIGKILL`: on Windows they raise an OSError that names the way out. `tests/systems/` imitates both systems.
"""
# mypy: implicit-reexport, no-warn-unreachable
# ruff: noqa: F401 - other modules use these imports

from __future__ import annotations

import errno
import os
import struct
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from threading import Thread
from typing import Any, Final, NamedTuple, NoReturn

IS_LINUX: Final = sys.platform == "linux"
IS_WINDOWS: Final = sys.platform == "win32"
NEEDS_UNIX: Final = "this needs Linux or macOS: on Windows, run raftsim in WSL 2"
NO_SERVERS: Final = "real servers need Linux or macOS: on Windows, run raftsim in WSL 2"

if sys.platform == "win32" or sys.platform == "emscripten":  # the second is Python in a browser
    ENDING_SIGNALS: tuple[int, ...] = (2, 15)  # SIGINT and SIGTERM, without the import of `signal` in a browser
    resource: Any

    def __getattr__(name: str) -> Any:
        is_of_unix = name.isupper() or name in {"fcntl", "resource", "fork", "pread", "pwrite", "poll"}
        raise OSError(errno.ENOSYS, NEEDS_UNIX) if is_of_unix else AttributeError(name)

else:
    import fcntl
    import resource
    from os import WNOHANG, fork, pread, pwrite, set_blocking, setsid
    from select import poll
    from signal import ITIMER_REAL, SIGALRM, SIGCONT, SIGHUP, SIGINT, SIGKILL, SIGSTOP, SIGTERM, SIGUSR1, setitimer
    from socket import AF_UNIX, recv_fds, send_fds

    ENDING_SIGNALS: tuple[int, ...] = (SIGINT, SIGTERM, SIGHUP)

POLLIN: Final = 1  # of `poll`, on every system that has it
POLLOUT: Final = 4
POLLERR: Final = 8
SIOCGIFADDR: Final = 0x8915 if IS_LINUX else 0xC0206921  # of `ioctl`: netdevice(7)
SIOCGIFFLAGS: Final = 0x8913 if IS_LINUX else 0xC0206911
_PR_SET_PDEATHSIG: Final = 1
_PARENT_POLL_S: Final = 0.1
_PROC_PIDTBSDINFO: Final = 3  # macOS: <sys/proc_info.h>
_BSD_INFO: Final = struct.Struct("=4xI112xQQ")  # of its `struct proc_bsdinfo`: the status, and the start in s and µs
_SSTOP: Final = 4  # macOS: <sys/proc.h>
_FILES_OF_ANY_MAC: Final = 10_240


def sync(fd: int, *, data_only: bool = False) -> None:
    """Make a file or the names in a directory durable. `data_only`: the times of the file may be lost."""
    if sys.platform == "darwin":
        try:
            fcntl.fcntl(fd, fcntl.F_FULLFSYNC)  # `fsync` leaves the data in the cache of the disk there
        except OSError as error:
            if error.errno not in (errno.ENOTSUP, errno.EINVAL, errno.ENOTTY):
                raise  # a second try could succeed although the data is lost
            os.fsync(fd)  # the file system has nothing better, as those of networks
    elif sys.platform == "linux" and data_only:
        os.fdatasync(fd)
    else:
        os.fsync(fd)


class ProcessInfo(NamedTuple):
    started: int  # on Linux in clock ticks since the machine started, on macOS in microseconds since 1970
    is_paused: bool
    has_ended: bool


def process_info(pid: int) -> ProcessInfo | None:
    """None if there is no such process. macOS also knows none that has ended and waits for its parent."""
    if sys.platform == "darwin":
        import ctypes  # takes milliseconds, which most commands save

        info = ctypes.create_string_buffer(_BSD_INFO.size)
        if ctypes.CDLL(None).proc_pidinfo(pid, _PROC_PIDTBSDINFO, ctypes.c_uint64(0), info, len(info)) != len(info):
            return None
        status, seconds, microseconds = _BSD_INFO.unpack(info)
        return ProcessInfo(seconds * 1_000_000 + microseconds, is_paused=status == _SSTOP, has_ended=False)
    try:
        with open(f"/proc/{pid}/stat", "rb") as file:
            fields = file.read().rpartition(b")")[2].split()  # the name before them can hold any characters
    except OSError:
        return None
    # The first thread of a killed process can end before the others: a zombie with threads still holds its files.
    state = fields[0]
    threads = int(fields[17])
    return ProcessInfo(int(fields[19]), is_paused=state in b"Tt", has_ended=state in b"ZX" and threads <= 1)


def send_signal(pid: int, number: int, is_right: Callable[[], bool]) -> bool:
    """Signal a process if `is_right()` confirms that it still has this pid. Raises ProcessLookupError.

    The kernel can reuse a pid between the check and the signal. A pidfd would prevent that, but old kernels have none,
    and the Pythons of conda and uv lack the functions for them. So Linux itself signals the owner of a file (F_SETOWN),
    which stays the same process when its pid is reused. macOS has neither way.
    """
    if sys.platform == "linux":
        reader, writer = os.pipe()
        try:
            fcntl.fcntl(reader, fcntl.F_SETOWN, pid)
            if right := is_right():
                fcntl.fcntl(reader, fcntl.F_SETSIG, number)
                fcntl.fcntl(reader, fcntl.F_SETFL, os.O_ASYNC)
                os.write(writer, b"\n")  # now the kernel sends the signal
        finally:
            os.close(reader)
            os.close(writer)
    elif right := is_right():
        os.kill(pid, number)
    return right


def signal_group(leader: int, number: int) -> None:
    """Signal a process group, unless it has ended."""
    if sys.platform != "win32":
        with suppress(ProcessLookupError, PermissionError):  # macOS raises the second for a group of zombies
            os.killpg(leader, number)


def die_with_parent() -> bool:
    """End this process at once when its parent ends. False: not supported."""
    if sys.platform == "linux":
        import ctypes

        return bool(ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0)
    if not IS_WINDOWS:  # there the pid of the parent stays the same after its end
        Thread(target=_end_after, args=(os.getppid(),), daemon=True).start()
    return not IS_WINDOWS


def _end_after(parent: int) -> None:
    while os.getppid() == parent:
        time.sleep(_PARENT_POLL_S)
    os._exit(1)


def run_instead(command: Sequence[str], environment: Mapping[str, str]) -> NoReturn:
    """Replace this process by another program."""
    if sys.platform == "win32":  # there `execve` ends this process at once, and the exit code is lost
        import subprocess

        sys.exit(subprocess.call(command, env=environment))
    os.execve(command[0], [*command], environment)


def peak_memory() -> int:
    """The most bytes that this process has had; 0 on Windows, where Python does not tell."""
    if sys.platform == "win32":
        return 0
    unit_bytes = 1 if sys.platform == "darwin" else 1024
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * unit_bytes


def raise_open_files(wanted: int) -> int:
    """Raise the limit of open files towards `wanted`, as far as the system allows. Returns the limit."""
    if sys.platform == "win32":
        return wanted
    now, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    for limit in (_within(wanted, most), _within(min(wanted, _FILES_OF_ANY_MAC), most)):
        if _within(limit, now) < limit:
            with suppress(ValueError):  # macOS reports no upper limit, and refuses more than kern.maxfilesperproc
                resource.setrlimit(resource.RLIMIT_NOFILE, (limit, most))
                return limit
    return wanted if now == resource.RLIM_INFINITY else now


def limit_to_background(file_bytes: int) -> None:
    """Give other processes priority over this one, and limit the size of its files. Windows can do neither."""
    if sys.platform != "win32":
        os.nice(5)
        most = resource.getrlimit(resource.RLIMIT_FSIZE)[1]
        resource.setrlimit(resource.RLIMIT_FSIZE, (_within(file_bytes, most), most))


def _within(number: int, limit: int) -> int:
    """RLIM_INFINITY is -1 on Linux, and the largest number on macOS."""
    return number if limit < 0 else min(number, limit)
