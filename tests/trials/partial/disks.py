"""Full, slow, and failing disks. The mounts and tracers disappear with the trial's namespaces."""

import shutil
import subprocess
from pathlib import Path

from tests.trials.waiting import SetupError, wait_for

_SYNC_CALLS = "fsync,fdatasync"
_WRITE_CALLS = "pwrite64,fsync,fdatasync"


def mount_volume(directory: Path) -> None:
    """Create a directory with a separate file system, which `fill` can fill."""
    directory.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=512m,mode=777", "tmpfs", directory], check=True)


def fill(directory: Path) -> None:
    """Shrink a volume until it has no free space."""

    def shrink() -> bool:
        size = max(1, shutil.disk_usage(directory).used)  # A size of 0 would mean no limit.
        return subprocess.run(["mount", "-o", f"remount,size={size}", directory], check=False).returncode == 0

    wait_for(shrink, f"{directory.name} to fill up")


def delay_syncs(pid: int, milliseconds: int, only_file: Path | None = None) -> None:
    path_filter = [f"--trace-path={only_file}"] if only_file else []
    _attach(pid, f"--trace={_SYNC_CALLS}", f"--inject={_SYNC_CALLS}:delay_enter={milliseconds}ms", *path_filter)


def fail_writes(pid: int) -> None:
    _attach(pid, f"--trace={_WRITE_CALLS}", f"--inject={_WRITE_CALLS}:error=EIO")


def _attach(pid: int, *options: str) -> None:
    if shutil.which("strace") is None:
        raise SetupError("not found on the PATH: strace")
    tracer = subprocess.Popen(
        ["strace", "--follow-forks", "--quiet", "--output=/dev/null", f"--attach={pid}", *options]
    )
    status = Path(f"/proc/{pid}/status")
    # A server can crash on the first injected error, which makes strace exit successfully.
    wait_for(lambda: tracer.poll() == 0 or f"TracerPid:\t{tracer.pid}\n" in status.read_text(), "strace to attach")
