"""Wrappers for the differences between Linux, macOS, and Windows.

Windows can run simulations and clients, but not live servers. Unix-only code should get its names from this module, as
in `system.SIGKILL`. On Windows, accessing one of these names raises an OSError that explains the workaround.
`tests/systems/` emulates both macOS and Windows.
"""
# mypy: implicit-reexport, no-warn-unreachable
# ruff: noqa: F401 - other modules use these imports

import errno
import os
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from threading import Thread
from typing import Any, Final, NamedTuple, NoReturn

IS_LINUX: Final = sys.platform == "linux"
IS_WINDOWS: Final = sys.platform == "win32"
# -P avoids importing a queue.py or random.py from the working directory.
RUN_MODULE: Final = (sys.executable, "-P", "-m")
NEEDS_UNIX: Final = "this feature requires Linux or macOS; on Windows, run raftsim in WSL 2"
NO_SERVERS: Final = "live servers require Linux or macOS; on Windows, run raftsim in WSL 2"

if sys.platform == "win32" or sys.platform == "emscripten":  # emscripten is Python in a browser
    TERMINATION_SIGNALS: tuple[int, ...] = (2, 15)  # SIGINT and SIGTERM
    resource: Any

    def __getattr__(name: str) -> Any:
        forking = {"fork", "setsid", "tzset", "send_fds", "recv_fds"}
        is_unix_only = name.isupper() or name in {"fcntl", "resource", "pread", "pwrite", "poll", *forking}
        raise OSError(errno.ENOSYS, NEEDS_UNIX) if is_unix_only else AttributeError(name)

else:
    import fcntl
    import resource
    from os import WNOHANG, fork, pread, pwrite, set_blocking, setsid
    from select import poll
    from signal import (
        ITIMER_REAL,
        ITIMER_VIRTUAL,
        SIGALRM,
        SIGCHLD,
        SIGCONT,
        SIGHUP,
        SIGINT,
        SIGKILL,
        SIGQUIT,
        SIGSTOP,
        SIGTERM,
        SIGUSR1,
        SIGVTALRM,
        setitimer,
    )
    from socket import AF_UNIX, recv_fds, send_fds
    from time import tzset

    TERMINATION_SIGNALS: tuple[int, ...] = (SIGINT, SIGTERM, SIGHUP)

POLLIN: Final = 1  # `poll` flags, which are the same on every system that has it
POLLOUT: Final = 4
POLLERR: Final = 8
SIOCGIFADDR: Final = 0x8915 if IS_LINUX else 0xC0206921  # `ioctl` requests; see netdevice(7)
SIOCGIFFLAGS: Final = 0x8913 if IS_LINUX else 0xC0206911
_PR_SET_PDEATHSIG: Final = 1
_PR_SET_CHILD_SUBREAPER: Final = 36
_PARENT_POLL_S: Final = 0.1
_MACOS_SAFE_FILE_LIMIT: Final = 10_240


def sync(fd: int, *, data_only: bool = False) -> None:
    """Make a file's contents or a directory's entries durable.

    If `data_only` is true, the file's timestamps may be lost.
    """
    if sys.platform == "darwin":
        try:
            fcntl.fcntl(fd, fcntl.F_FULLFSYNC)  # on macOS, `fsync` leaves the data in the disk's cache
        except OSError as error:
            if error.errno not in (errno.ENOTSUP, errno.EINVAL, errno.ENOTTY):
                raise  # a retry could succeed even though the data has been lost
            os.fsync(fd)  # Some file systems, such as network mounts, don't support a stronger sync than `fsync`.
    elif sys.platform == "linux" and data_only:
        os.fdatasync(fd)
    else:
        os.fsync(fd)


class ProcessInfo(NamedTuple):
    started: int  # clock ticks since boot on Linux, and microseconds since the Unix epoch on macOS
    is_paused: bool
    has_ended: bool


def process_info(pid: int) -> ProcessInfo | None:
    """Return information about a process, or None if it doesn't exist.

    On macOS, this also returns None for a process that has exited but hasn't been reaped by its parent.
    """
    if sys.platform == "darwin":
        import psutil  # noqa: PLC0415 - only installed on macOS

        try:
            process = psutil.Process(pid)
            status = process.status()
            if status == psutil.STATUS_ZOMBIE and process.num_threads() <= 1:
                return None
            started = round(process.create_time() * 1_000_000)
        except psutil.Error, ValueError:
            return None
        return ProcessInfo(started, is_paused=status == psutil.STATUS_STOPPED, has_ended=False)
    try:
        with open(f"/proc/{pid}/stat", "rb") as file:
            # The process name precedes these fields and can contain any character.
            fields = file.read().rpartition(b")")[2].split()
    except OSError:
        return None
    # A killed process's main thread can exit before its other threads. A zombie with threads still has its files open.
    state = fields[0]
    threads = int(fields[17])
    return ProcessInfo(int(fields[19]), is_paused=state in b"Tt", has_ended=state in b"ZX" and threads <= 1)


def boot_id() -> str:
    """Return the ID of the current boot on Linux, where process start times restart at every boot, or "" elsewhere."""
    if IS_LINUX:
        with suppress(OSError), open("/proc/sys/kernel/random/boot_id", encoding="ascii") as file:
            return file.read().strip()
    return ""


def send_signal(pid: int, number: int, is_target: Callable[[], bool]) -> bool:
    """Signal a process if `is_target()` confirms that `pid` still refers to it, and return whether it was signaled.

    Raises ProcessLookupError if the process doesn't exist.

    The kernel can reuse a PID between the check and the signal. A pidfd would prevent that, but old kernels don't
    support pidfds, and the conda and uv builds of Python lack the functions for them. Instead, on Linux, this makes the
    process the owner of a pipe (F_SETOWN) and has the kernel signal the owner. Ownership stays with the original
    process even if its PID is reused. macOS supports neither approach.
    """
    if sys.platform == "linux":
        reader, writer = os.pipe()
        try:
            fcntl.fcntl(reader, fcntl.F_SETOWN, pid)
            if confirmed := is_target():
                fcntl.fcntl(reader, fcntl.F_SETSIG, number)
                fcntl.fcntl(reader, fcntl.F_SETFL, os.O_ASYNC)
                os.write(writer, b"\n")  # this makes the kernel send the signal
        finally:
            os.close(reader)
            os.close(writer)
    elif confirmed := is_target():
        os.kill(pid, number)
    return confirmed


def signal_group(leader: int, number: int) -> None:
    """Signal a process group. Do nothing if it has already exited."""
    if sys.platform != "win32":
        with suppress(ProcessLookupError, PermissionError):  # macOS raises PermissionError for a group of zombies
            os.killpg(leader, number)


def group_exists(leader: int) -> bool:
    """Return whether a process group has any members, including zombies and other users' processes."""
    if sys.platform == "win32":
        return False
    try:
        os.killpg(leader, 0)
    except OSError as error:
        return not isinstance(error, ProcessLookupError)
    return True


def session_members(leader: int) -> dict[int, int]:
    """Return the PID and the process group of every visible process in a session, which may include zombies."""
    members: dict[int, int] = {}
    if sys.platform != "win32":
        for pid in _pids():
            with suppress(ProcessLookupError, PermissionError):
                if os.getsid(pid) == leader:
                    members[pid] = os.getpgid(pid)
    return members


def command_line(pid: int) -> list[str]:
    """Return a process's arguments, or an empty list if it has exited or belongs to another user."""
    if sys.platform == "darwin":
        import psutil  # noqa: PLC0415 - only installed on macOS

        with suppress(psutil.Error):
            process = psutil.Process(pid)
            if os.geteuid() in (0, process.uids().real):
                return list(process.cmdline())
    elif sys.platform == "linux":
        with suppress(OSError), open(f"/proc/{pid}/cmdline", "rb") as file:
            os.kill(pid, 0)
            return [os.fsdecode(word) for word in file.read().split(b"\0")[:-1]]
    return []


def command_lines() -> Iterator[tuple[int, list[str]]]:
    """Yield the PID and the `command_line` of every visible process."""
    return ((pid, command_line(pid)) for pid in _pids())


def prints_to(pid: int, path: os.PathLike[str]) -> bool:
    """Return whether a process's standard output is this file."""
    if sys.platform == "darwin":
        import psutil  # noqa: PLC0415 - only installed on macOS

        with suppress(psutil.Error, OSError):
            return any(file.fd == 1 and os.path.samefile(file.path, path) for file in psutil.Process(pid).open_files())
    else:
        with suppress(OSError):
            return os.path.samefile(f"/proc/{pid}/fd/1", path)
    return False


def _pids() -> list[int]:
    if sys.platform == "darwin":
        import psutil  # noqa: PLC0415 - only installed on macOS

        return [pid for pid in psutil.pids() if pid]  # To system calls, PID 0 means the caller.
    try:
        return [int(name) for name in os.listdir("/proc") if name.isdigit()]
    except OSError:
        return []


def die_with_parent() -> bool:
    """Make this process exit as soon as its parent does. Returns False if that isn't supported."""
    if sys.platform == "linux":
        import ctypes  # noqa: PLC0415 - only needed on Linux

        return bool(ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0)
    if not IS_WINDOWS:  # on Windows, the parent PID doesn't change when the parent exits
        Thread(target=_exit_with_parent, args=(os.getppid(),), daemon=True).start()
    return not IS_WINDOWS


def adopt_orphans() -> None:
    """On Linux, become the parent of every descendant whose own parent exits."""
    if sys.platform == "linux":
        import ctypes  # noqa: PLC0415 - only needed on Linux

        ctypes.CDLL(None).prctl(_PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)


def children() -> list[int]:
    """On Linux, return the PIDs of this process's children, including zombies. Elsewhere, return an empty list."""
    found = []
    for pid in _pids() if IS_LINUX else ():
        with suppress(OSError, IndexError), open(f"/proc/{pid}/stat", "rb") as file:
            if int(file.read().rpartition(b")")[2].split()[1]) == os.getpid():
                found.append(pid)
    return found


def exec_with_parent(parent: int, command: Sequence[str]) -> None:
    """Become a program that exits with the thread of `parent` that started this process, even after kill -9."""
    die_with_parent()
    if os.getppid() == parent:
        exec_program(command, os.environ)


def _exit_with_parent(parent: int) -> None:
    while os.getppid() == parent:
        time.sleep(_PARENT_POLL_S)
    os._exit(1)


def exec_program(command: Sequence[str], environment: Mapping[str, str]) -> NoReturn:
    """Replace this process with another program."""
    if sys.platform == "win32":  # on Windows, `execve` exits immediately and loses the exit code
        import subprocess  # noqa: PLC0415 - only needed on Windows

        sys.exit(subprocess.call(command, env=environment))
    os.execve(command[0], [*command], environment)


def resident_memory() -> int:
    """Return this process's current memory usage in bytes, or 0 if the system doesn't report it."""
    if sys.platform == "win32":
        return 0
    if sys.platform == "darwin":
        import psutil  # noqa: PLC0415 - only installed on macOS

        return int(psutil.Process().memory_info().rss)
    try:
        with open("/proc/self/statm", "rb") as file:
            return int(file.read().split()[1]) * resource.getpagesize()
    except OSError:
        return 0


def raise_open_file_limit(desired: int) -> int:
    """Raise the open file limit as close to `desired` as the system allows, and return the resulting limit."""
    if sys.platform == "win32":
        return desired
    soft_limit, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    for limit in (_capped(desired, hard_limit), _capped(min(desired, _MACOS_SAFE_FILE_LIMIT), hard_limit)):
        if _capped(limit, soft_limit) < limit:
            with suppress(ValueError):  # macOS reports no hard limit, but rejects anything above kern.maxfilesperproc
                resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard_limit))
                return limit
    return desired if soft_limit == resource.RLIM_INFINITY else soft_limit


def limit_to_background(file_bytes: int) -> None:
    """Lower this process's priority, and limit the size of the files it writes. This does nothing on Windows."""
    if sys.platform != "win32":
        os.nice(5)
        hard_limit = resource.getrlimit(resource.RLIMIT_FSIZE)[1]
        resource.setrlimit(resource.RLIMIT_FSIZE, (_capped(file_bytes, hard_limit), hard_limit))


def _capped(number: int, limit: int) -> int:
    """Cap `number` at a resource limit. RLIM_INFINITY is -1 on Linux and the largest possible value on macOS."""
    return number if limit < 0 else min(number, limit)
