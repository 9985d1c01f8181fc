"""Find the installed Go toolchain, and patch copies of its runtime so that all randomness comes from the seed."""

import json
import os
import re
import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from raftsim.grader.loading.implementation import BadImplementation

GO: Final = (1, 27)
GO_VERSION: Final = ".".join(map(str, GO))
GET_GO: Final = f"Install Go {GO_VERSION} from go.dev/dl, and put it first on your PATH."

GO_SOURCES: Final = Path(__file__).parents[1] / "go"
# `go/*.go` replaces this standard library package, so that the code doesn't need a module and can import
# `internal/synctest`.
PACKAGE: Final = "testing/synctest"
COPY: Final = "overlay-"  # filename prefix for the copies, which is stripped from compiler errors
_SETTINGS: Final = {"GOTOOLCHAIN": "local", "GOFLAGS": "-buildvcs=false", "GOWORK": "off", "CGO_ENABLED": "0"}
_IDLE: Final = "var isIdleInSynctest = [len(waitReasonStrings)]bool{"
_RUNTIME: Final = (
    ("runtime/rand.go", "globalRand.state.Init(*seed)", "globalRand.state.Init([32]byte{})"),  # map hash seeds
    ("runtime/rand.go", "c := &mp.chacha8", "c := &oneRand"),
    ("runtime/select.go", "cheaprandn(", "randn("),
    ("runtime/time.go", "t.rand = cheaprand()", "t.rand = uint32(rand())"),
    ("runtime/time.go", "return time_now()", "return seededTime, 0, 0"),
    # A real timer always fires late, and solutions rely on that when they check that a deadline has passed.
    ("time/sleep.go", "runtimeNano() + int64(d)", "runtimeNano() + int64(d) + 1"),
    # Sysmon preempts goroutines.
    ("runtime/proc.go", 'const haveSysmon = GOARCH != "wasm"', "const haveSysmon = false"),
    # Let virtual time advance while a goroutine waits for a lock, and keep real time from affecting which goroutine
    # acquires it.
    ("runtime/runtime2.go", _IDLE, _IDLE + "waitReasonSyncMutexLock: true, waitReasonSyncRWMutexLock: true,"),
    ("runtime/runtime2.go", _IDLE, _IDLE + "waitReasonSyncRWMutexRLock: true,"),
    ("internal/sync/mutex.go", "starvationThresholdNs = 1e6", "starvationThresholdNs = 1e18"),
)


def run_go(arguments: list[str], directory: Path, extra_env: Mapping[str, str]) -> subprocess.CompletedProcess[str]:
    # Go gets its working directory from PWD. A symlink there would make it bypass the overlay.
    env = {**os.environ, **_SETTINGS, "PWD": str(directory), **extra_env}
    return subprocess.run(
        ["go", *arguments], cwd=directory, env=env, capture_output=True, errors="replace", check=False
    )


def find_go() -> tuple[Path, str]:
    """Return the source directory and version of the installed Go toolchain."""
    if shutil.which("go") is None:
        raise BadImplementation(f"-lab needs Go to build the solution, but the 'go' command wasn't found. {GET_GO}")
    goroot, version = installed_go()
    if not is_new_enough(version):
        raise BadImplementation(f"-lab needs Go {GO_VERSION} or later, but found {version}. {GET_GO}")
    return goroot, version


def installed_go() -> tuple[Path, str]:
    """Return Go's source directory and version. If Go doesn't report a version, return a description instead."""
    go_env = run_go(["env", "GOROOT", "GOVERSION"], Path(os.sep), {})
    goroot, _, version = go_env.stdout.strip().partition("\n")
    return Path(goroot) / "src", version or go_env.stderr.strip() or "your Go version"


def is_new_enough(version: str) -> bool:
    release = re.match(r"(?:devel )?go(\d+)\.(\d+)", version)
    return release is not None and (int(release[1]), int(release[2])) >= GO


def unsupported_go(version: str) -> str:
    return (
        f"raftsim doesn't support the {version} runtime, so it wouldn't be able to reproduce or shorten runs. {GET_GO}"
    )


def runtime_files(goroot: Path, version: str) -> dict[Path, bytes | None]:
    """Return the replacements for files in the standard library. A value of None excludes a file."""
    raftsim_files = {goroot / PACKAGE / file.name: file.read_bytes() for file in GO_SOURCES.glob("*.go")}
    return {**seeded_runtime(goroot, version), **raftsim_files}


def seeded_runtime(goroot: Path, version: str) -> dict[Path, bytes | None]:
    """Return the replacements that make the runtime deterministic and leave `PACKAGE` empty."""
    patched: dict[Path, bytes] = {}
    for name, old, new in _RUNTIME:
        file = goroot / name
        text = patched.get(file) or (file.read_bytes() if file.is_file() else b"")
        if old.encode() not in text:
            raise BadImplementation(unsupported_go(version))
        patched[file] = text.replace(old.encode(), new.encode())
    patched[goroot / "runtime" / "raftsim.go"] = (GO_SOURCES / "stand_ins" / "runtime.go").read_bytes()
    return {**patched, **dict.fromkeys((goroot / PACKAGE).glob("*.go"))}


def write_overlay(files: Mapping[Path, bytes | None], into: Path) -> Path:
    """Write the replacement files and the overlay file that maps the original paths to them."""
    replacements = dict.fromkeys(map(str, files), "")
    for number, (file, text) in enumerate(files.items()):
        if text is not None:
            copy = into / f"{COPY}{number}-{file.name}"
            copy.write_bytes(text)
            replacements[str(file)] = str(copy)
    overlay = into / "overlay.json"
    overlay.write_text(json.dumps({"Replace": replacements}), encoding="utf-8")
    return overlay
