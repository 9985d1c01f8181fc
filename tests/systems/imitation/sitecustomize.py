"""Makes Linux look like the system in IMITATED_SYSTEM. Python imports a module with this name at its start.

Only the code in raftsim/ sees the other system. Tests and libraries still see Linux, so a test may look into /proc.

Both systems: `sys.platform`, the names that Python lacks there (by typeshed), and workers that start by `spawn`.
macOS: no /proc and no prctl; F_FULLFSYNC; 127.0.0.1 as the only loopback address; at most 10,240 open
files; `ru_maxrss` in bytes.
Windows: no /proc and /dev, `handle_list` instead of `pass_fds`, no directory can be opened, no rename over a file, no
open file can be removed, and text needs an encoding.

Not imitated: kqueue, the event loop of Windows, its line ends and backslashes, file names that ignore case, the numbers
of signals and errors, the 103 bytes that macOS allows for the path of a Unix socket, and all timing.
"""

# ruff: noqa: INP001 - this directory is on the PYTHONPATH

import builtins
import errno
import os
import sys
import warnings
from importlib.machinery import BuiltinImporter, PathFinder
from types import SimpleNamespace

SYSTEM = os.environ.get("IMITATED_SYSTEM")
LINUX_ONLY = {
    "os": "copy_file_range eventfd eventfd_read eventfd_write fdatasync getrandom getresgid getresuid getxattr"
    " memfd_create pidfd_open pipe2 posix_fadvise posix_fallocate sched_getaffinity sched_setaffinity setns setxattr"
    " splice timerfd_create unshare O_DIRECT O_NOATIME O_PATH O_TMPFILE P_PIDFD",
    "signal": "SIGPOLL SIGPWR SIGRTMAX SIGRTMIN pidfd_send_signal sigtimedwait sigwaitinfo",
    "socket": "AF_NETLINK AF_PACKET MSG_MORE SOCK_CLOEXEC SOCK_NONBLOCK SOCK_SEQPACKET SO_BINDTODEVICE SO_PEERCRED"
    " TCP_CORK TCP_KEEPIDLE TCP_QUICKACK TCP_USER_TIMEOUT",
    "select": "epoll POLLRDHUP",
    "fcntl": "F_SETSIG F_SETPIPE_SZ",
    "resource": "prlimit RUSAGE_THREAD",
    "time": "CLOCK_BOOTTIME pthread_getcpuclockid",
}
UNIX_ONLY = {
    "os": "O_CLOEXEC O_DIRECTORY O_NOFOLLOW O_NONBLOCK WNOHANG chown fchmod fork geteuid getloadavg getpgid getuid"
    " killpg mkfifo nice pread pwrite register_at_fork set_blocking setsid statvfs sysconf uname"
    " execv execve",  # these two exist, but exit the process immediately
    "signal": "ITIMER_REAL SIGALRM SIGCHLD SIGCONT SIGHUP SIGKILL SIGPIPE SIGQUIT SIGSTOP SIGUSR1 alarm setitimer",
    "select": "POLLIN POLLOUT poll",
    "selectors": "PollSelector",
    "socket": "AF_UNIX MSG_DONTWAIT SO_REUSEPORT recv_fds send_fds",
    "time": "CLOCK_MONOTONIC CLOCK_REALTIME clock_gettime tzset",
}
UNIX_MODULES = {"fcntl", "grp", "pty", "pwd", "readline", "resource", "syslog", "termios", "tty"}
MOST_FILES = 10_240  # kern.maxfilesperproc of older Macs
F_FULLFSYNC = 51
IOCTLS = {0xC0206921: 0x8915, 0xC0206911: 0x8913}  # SIOCGIFADDR and SIOCGIFFLAGS: on macOS, and on Linux
MISSING = object()
FIRST_HANDLE = 1000  # Windows handles aren't file descriptors.
MSVCRT = SimpleNamespace(
    get_osfhandle=lambda fd: fd + FIRST_HANDLE, open_osfhandle=lambda handle, _: handle - FIRST_HANDLE
)


def package_of(frame):
    """Return the running code's top-level package. Mutant copies of raftsim have a number in their name."""
    return (frame.f_globals.get("__package__") or "").partition(".")[0].rstrip("_0123456789")


def is_for_raftsim():
    """Return whether the current call came from raftsim, directly or through the standard library."""
    frame = sys._getframe(1)
    while frame is not None:
        name = frame.f_globals.get("__name__") or ""
        if name != __name__ and name.partition(".")[0] not in sys.stdlib_module_names:
            return package_of(frame) == "raftsim"
        frame = frame.f_back
    return False


class Attribute:
    """An attribute of a module that has another value, or is MISSING, when raftsim reads it."""

    def __init__(self, name, value):
        self.name, self.value = name, value

    def __get__(self, module, _=None):
        frame = sys._getframe(1)
        if self.name == "platform" and vars(module)["platform"] != "linux":
            value = vars(module)["platform"]  # a test has set it
        elif package_of(frame) == "raftsim":
            value = self.value
        elif self.name == "platform" and frame.f_globals.get("__name__") == "multiprocessing.context":
            value = "darwin"  # chooses `spawn`, as both systems do
        else:
            value = vars(module).get(self.name, MISSING)
        if value is MISSING:
            raise AttributeError(self.name)
        return value

    def __set__(self, module, value):
        vars(module)[self.name] = value

    def __delete__(self, module):
        del vars(module)[self.name]


class DisguisedModule(type(sys)):
    """A module whose `Attribute` descriptors apply to every lookup.

    Python optimizes repeated lookups to read a module's dictionary directly, which bypasses the descriptors.
    Defining `__getattr__` turns that optimization off.
    """

    def __getattr__(self, name):
        raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")


def disguise(module):
    values = dict.fromkeys(LINUX_ONLY.get(module.__name__, "").split(), MISSING)
    if SYSTEM == "windows":
        values |= dict.fromkeys(UNIX_ONLY.get(module.__name__, "").split(), MISSING)
    values |= REPLACED.get(module.__name__, lambda _: {})(module)
    attributes = {name: Attribute(name, value) for name, value in values.items()}
    module.__class__ = type("module", (DisguisedModule,), attributes)


class Disguiser:
    """Disguises modules when they are imported: tests see which modules a command imports."""

    def __init__(self, loader=None):
        self.loader = loader

    def find_spec(self, name, path=None, _=None):
        spec = (BuiltinImporter.find_spec(name) or PathFinder.find_spec(name, path)) if name in MODULES else None
        if spec is not None:
            spec.loader = Disguiser(spec.loader)
        return spec

    def create_module(self, spec):
        return self.loader.create_module(spec)

    def exec_module(self, module):
        module.__loader__ = module.__spec__.loader = self.loader
        self.loader.exec_module(module)
        disguise(module)


def refuse(code, path=None):
    raise OSError(code, os.strerror(code), path)


def name_of(path):
    return "" if path is None or isinstance(path, int) else os.fsdecode(path)


# macOS


def macos_ctypes(ctypes):
    class Library(ctypes.CDLL):
        def __getattr__(self, name):
            if name == "prctl":
                raise AttributeError("dlsym(RTLD_DEFAULT, prctl): symbol not found")
            return super().__getattr__(name)

    return {"CDLL": Library}


def macos_fcntl(fcntl):
    def control(fd, command, *arguments):
        return os.fsync(fd) if command == F_FULLFSYNC else fcntl.fcntl(fd, command, *arguments)

    def ioctl(fd, request, *arguments):
        return fcntl.ioctl(fd, IOCTLS[request], *arguments) if request in IOCTLS else refuse(errno.ENOTTY)

    return {"F_FULLFSYNC": F_FULLFSYNC, "fcntl": control, "ioctl": ioctl}


def macos_resource(resource):
    unlimited = (1 << 63) - 1

    def getrlimit(which):
        now, most = (unlimited if limit < 0 else limit for limit in resource.getrlimit(which))
        return now, unlimited if which == resource.RLIMIT_NOFILE and most >= MOST_FILES else most

    def setrlimit(which, limits):
        if which == resource.RLIMIT_NOFILE and limits[0] > MOST_FILES:
            raise ValueError("current limit exceeds maximum limit")
        resource.setrlimit(which, (limits[0], resource.getrlimit(which)[1]))

    def getrusage(who):
        usage = resource.getrusage(who)
        return resource.struct_rusage((*usage[:2], usage.ru_maxrss << 10, *usage[3:]))

    return {"RLIM_INFINITY": unlimited, "getrlimit": getrlimit, "setrlimit": setrlimit, "getrusage": getrusage}


def audit_macos(event, arguments):
    if event in {"open", "os.listdir", "os.scandir"}:
        path = name_of(arguments[0])
        if f"{path}/".startswith(("/proc/", "/sys/")) and is_for_raftsim():
            refuse(errno.ENOENT, path)
    elif event == "socket.bind" and isinstance(arguments[1], tuple):
        host = str(arguments[1][0])
        if host.startswith("127.") and host != "127.0.0.1" and is_for_raftsim():
            refuse(errno.EADDRNOTAVAIL)


# Windows


def windows_os(os):
    def rename(old, new):
        return refuse(errno.EEXIST, new) if os.path.exists(new) else os.rename(old, new)

    def open_file(path, *arguments):
        return refuse(errno.EACCES, path) if os.path.isdir(path) else os.open(path, *arguments)

    return {"rename": rename, "open": open_file}


def windows_subprocess(subprocess):
    class Popen(subprocess.Popen):
        def __init__(self, *arguments, **options):
            if any(options.get(name) not in (None, ()) for name in ("pass_fds", "preexec_fn", "process_group")):
                raise ValueError("not supported on Windows")
            if startup := options.pop("startupinfo", None):
                options["pass_fds"] = [handle - FIRST_HANDLE for handle in startup.lpAttributeList["handle_list"]]
                if not all(map(os.get_inheritable, options["pass_fds"])):
                    refuse(errno.EINVAL)
            super().__init__(*arguments, **options)

        def send_signal(self, number):
            if number == 2:
                raise ValueError("Unsupported signal: 2")
            super().send_signal(9)

    return {"Popen": Popen, "STARTUPINFO": SimpleNamespace}


def is_open(path):
    return os.path.realpath(path) in (os.path.realpath(f"/proc/self/fd/{fd}") for fd in os.listdir("/proc/self/fd"))


def audit_windows(event, arguments):
    if event == "open" and (path := name_of(arguments[0])) and is_for_raftsim():
        if path.startswith(("/proc/", "/sys/", "/dev/")) and path != os.devnull:
            refuse(errno.ENOENT, path)
    elif event in {"os.remove", "os.rename"} and is_for_raftsim():
        if sys._getframe(1).f_code.co_qualname.startswith("TemporaryFile."):
            return  # Windows has another way to make a file without a name
        for path in filter(None, map(name_of, arguments[:2])):
            if os.path.isabs(path) and is_open(path):
                refuse(errno.EACCES, path)


def import_on_windows(name, *arguments, real=builtins.__import__, **options):
    if name in UNIX_MODULES and package_of(sys._getframe(1)) == "raftsim":
        raise ModuleNotFoundError(f"No module named {name!r}", name=name)
    if name == "msvcrt" and package_of(sys._getframe(1)) == "raftsim":
        return MSVCRT
    return real(name, *arguments, **options)


REPLACED = {
    "macos": {
        "sys": lambda _: {"platform": "darwin"},
        "ctypes": macos_ctypes,
        "fcntl": macos_fcntl,
        "resource": macos_resource,
    },
    "windows": {"sys": lambda _: {"platform": "win32"}, "os": windows_os, "subprocess": windows_subprocess},
}[SYSTEM]
MODULES = {*LINUX_ONLY, *UNIX_ONLY, *REPLACED}

for loaded in MODULES & sys.modules.keys():
    disguise(sys.modules[loaded])
sys.meta_path.insert(0, Disguiser())
sys.addaudithook(audit_macos if SYSTEM == "macos" else audit_windows)
if SYSTEM == "windows":
    builtins.__import__ = import_on_windows
    warnings.filterwarnings("ignore", category=EncodingWarning)
    warnings.filterwarnings("error", category=EncodingWarning, module="raftsim")
