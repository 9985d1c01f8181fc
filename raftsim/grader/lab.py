"""Build a solution to the MIT 6.5840 (6.824) Raft lab into a program that `program.py` can call.

The build uses `go build -overlay` to substitute files, so it doesn't modify the solution or the Go installation:

- `go/*.go` replaces the lab's labrpc, persister, and tester, and runs the server in virtual time.
- Copies of the solution's files have hooks inserted before certain statements, without changing any line numbers.
- Patched copies of six Go runtime files derive all randomness from the seed, so runs are exactly reproducible.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, ClassVar, Final

from raftsim.base import system
from raftsim.grader.call_limit import CALL_S
from raftsim.grader.implementation import BadImplementation
from raftsim.grader.program_process import Process, ProgramFailed

GO: Final = (1, 25)
GET_GO: Final = (
    "Install Go 1.25 from go.dev/dl or with 'conda install -c conda-forge go=1.25', and put it first on your PATH."
)
MAX_FRAMES: Final = 12  # maximum number of stack frames to show for a crash

_GO_SOURCES: Final = Path(__file__).with_name("go")
# `go/*.go` replaces this standard library package, so that the code doesn't need a module and can import
# `internal/synctest`.
_PACKAGE: Final = "testing/synctest"
_COPY: Final = "overlay-"  # filename prefix for the copies, which is stripped from compiler errors
_OFFLINE: Final = {"GOTOOLCHAIN": "local", "GOPROXY": "off", "GOFLAGS": "-buildvcs=false", "GOWORK": "off"}
_IDLE: Final = "var isIdleInSynctest = [len(waitReasonStrings)]bool{"
_RUNTIME: Final = (
    ("runtime/rand.go", "globalRand.state.Init(*seed)", "globalRand.state.Init([32]byte{})"),  # map hash seeds
    ("runtime/rand.go", "c := &mp.chacha8", "c := &oneRand"),
    ("runtime/select.go", "cheaprandn(", "randn("),
    ("runtime/time.go", "t.rand = cheaprand()", "t.rand = uint32(rand())"),
    ("runtime/time.go", "return time_now()", "return seededTime, 0, 0"),
    # Sysmon preempts goroutines.
    ("runtime/proc.go", 'const haveSysmon = GOARCH != "wasm"', "const haveSysmon = false"),
    # Let virtual time advance while a goroutine waits for a lock, and keep real time from affecting which goroutine
    # acquires it.
    ("runtime/runtime2.go", _IDLE, _IDLE + "waitReasonSyncMutexLock: true, waitReasonSyncRWMutexLock: true,"),
    ("runtime/runtime2.go", _IDLE, _IDLE + "waitReasonSyncRWMutexRLock: true,"),
    ("internal/sync/mutex.go", "starvationThresholdNs = 1e6", "starvationThresholdNs = 1e18"),
)
_HOOKS: Final = {
    rb"[\w.]+\.R?Lock\(\)": b"raftsimBeforeLock()",
    rb"[\w.]+\.(?:state|role|status) *=[^=]": b'raftsimAt("role")',
    rb"[\w.]+\.(?:last|highest|max)?commit\w* *(?:\+?=[^=]|\+\+)": b'raftsimAt("commit")',
    rb"(?:reply|resp\w*)\.(?:success|\w*granted|voted|ok)\b[\w., ]*=[^=]": b'raftsimAt("reply")',
    rb"[\w.]*apply\w* *<- *[\w*]": b'raftsimAt("apply")',
}


def build(source: str, into: Path) -> tuple[str, str]:
    """Build the solution in the `source` directory, and return the command that runs the program.

    The program is written to `into`. Raises BadImplementation.
    """
    if system.IS_WINDOWS:
        raise BadImplementation(f"-lab: {system.NEEDS_UNIX}")
    directory = Path(source).resolve()
    sources = _sources(directory)
    code = b"\n".join(sources.values()).decode(errors="replace")
    package = re.search(r"^\ufeff?package (\w+)", code, re.MULTILINE)
    imported = re.search(r'"(\S*)labrpc"', code)
    if not (package and imported and "func Make(" in code):
        raise BadImplementation(
            f"{source}: expected the directory that contains the lab's raft.go, such as src/raft or src/raft1"
        )
    prefix = imported[1]
    root = directory.parent
    goroot, version = _find_go()
    files = _other_packages(root, prefix, code) | _solution(
        directory, sources, package[1], f'"{prefix}tester1"' in code
    )
    main = f'import solution "{prefix}{directory.name}"\nfunc main() {{ raftsim.Serve(solution.Make) }}'
    files[root / "raftsim_main" / "main.go"] = _stand_in("main", main)
    environment = {"GO111MODULE": "on"}
    if prefix in ("", "../"):  # the 2020 lab doesn't use Go modules
        environment = {"GO111MODULE": "off", "GOPATH": str(into if prefix else root.parent)}
    else:
        files |= _module(root, b"".join(filter(None, files.values())).decode(errors="replace"))
    program = into / "server"
    overlay = _overlay(files | _runtime(goroot, version), into)
    build_result = _go(["build", f"-overlay={overlay}", f"-o={program}", "./raftsim_main"], root, environment)
    if build_result.returncode:
        errors = re.sub(rf"^#.*\n|\S*{_COPY}\d+-", "", build_result.stderr, flags=re.MULTILINE).rstrip()
        if "# runtime" in build_result.stderr or f"# {_PACKAGE}" in build_result.stderr:
            raise BadImplementation(f"{_unsupported_go(version)}\n{errors}")
        raise BadImplementation(f"can't build {source} with raftsim's versions of labrpc and the persister:\n{errors}")
    return str(program), str(directory)


def _sources(directory: Path) -> dict[Path, bytes]:
    """Read a package's source files. Like Go, skip names that start with "." or "_", such as editor lock files."""
    return {file: file.read_bytes() for file in sorted(directory.glob("[!._]*.go")) if not file.stem.endswith("_test")}


def _go(arguments: list[str], directory: Path, extra_env: Mapping[str, str]) -> subprocess.CompletedProcess[str]:
    # Go gets its working directory from PWD. A symlink there would make it bypass the overlay.
    env = {**os.environ, **_OFFLINE, "CGO_ENABLED": "0", "PWD": str(directory), **extra_env}
    return subprocess.run(
        ["go", *arguments], cwd=directory, env=env, capture_output=True, errors="replace", check=False
    )


def _find_go() -> tuple[Path, str]:
    """Return the source directory and version of the installed Go toolchain."""
    if shutil.which("go") is None:
        raise BadImplementation(f"-lab needs Go to build the solution, but the 'go' command wasn't found. {GET_GO}")
    go_env = _go(["env", "GOROOT", "GOVERSION"], Path(os.sep), {})
    goroot, _, version = go_env.stdout.strip().partition("\n")
    if tuple(map(int, re.findall(r"\d+", version)[:2])) < GO:
        installed = version or go_env.stderr.strip() or "your Go version"
        raise BadImplementation(
            f"-lab needs the virtual time support in Go 1.25, which {installed} doesn't have. {GET_GO}"
        )
    return Path(goroot) / "src", version


def _unsupported_go(version: str) -> str:
    return (
        f"raftsim doesn't support the {version} runtime, so it wouldn't be able to reproduce or shorten runs. {GET_GO}"
    )


def _runtime(goroot: Path, version: str) -> dict[Path, bytes | None]:
    patched: dict[Path, bytes] = {}
    for name, old, new in _RUNTIME:
        file = goroot / name
        text = patched.get(file) or (file.read_bytes() if file.is_file() else b"")
        if old.encode() not in text:
            raise BadImplementation(_unsupported_go(version))
        patched[file] = text.replace(old.encode(), new.encode())
    patched[goroot / "runtime" / "raftsim.go"] = (_GO_SOURCES / "stand_ins" / "runtime.go").read_bytes()
    raftsim_files = {goroot / _PACKAGE / file.name: file.read_bytes() for file in _GO_SOURCES.glob("*.go")}
    return {**patched, **dict.fromkeys((goroot / _PACKAGE).glob("*.go")), **raftsim_files}


def _other_packages(root: Path, prefix: str, code: str) -> dict[Path, bytes]:
    """Make the solution's sibling packages import raftsim.

    This ensures that raftsim sets the seed and redirects stdout before those packages are initialized.
    """
    names = re.findall(rf'"{re.escape(prefix)}(\w[\w/-]*)"', code)
    sources = {file: text for name in names for file, text in _sources(root / name).items()}
    with_import = rb'\g<0>; import _ "%b"' % _PACKAGE.encode()
    return {file: re.sub(rb"(?m)^package \w+(?=\s*$)", with_import, text, count=1) for file, text in sources.items()}


def _solution(
    directory: Path, sources: Mapping[Path, bytes], package: str, has_tester: bool
) -> dict[Path, bytes | None]:
    """Return the solution's files with hooks inserted, plus replacements for the lab's own files.

    A value of None excludes that file from the build.
    """
    files: dict[Path, bytes | None] = {}
    for file, text in sources.items():
        hooked = text
        for statement, hook in _HOOKS.items():
            hooked = re.sub(rb"(?im)^[ \t]*(?=%b)" % statement, rb"\g<0>%b; " % hook, hooked)
        files[file] = hooked
    labrpc = directory.with_name("labrpc")
    tester = directory.with_name("tester1")
    lab_files = ("server.go", "test.go", "proxy.go") if has_tester else ("config.go", "persister.go")
    files |= dict.fromkeys([*(directory / name for name in lab_files), *labrpc.glob("*.go"), *tester.glob("*.go")])
    files[labrpc / "labrpc.go"] = _stand_in("labrpc", "type ClientEnd = raftsim.ClientEnd")
    files[tester / "persister.go"] = (_GO_SOURCES / "stand_ins" / "tester.go").read_bytes()
    persister = "" if has_tester else "type Persister = raftsim.Persister"
    hooks = f"var raftsimAt, raftsimBeforeLock = raftsim.At, raftsim.BeforeLock\n{persister}"
    return {**files, directory / "raftsim_hooks.go": _stand_in(package, hooks)}


def _stand_in(package: str, declarations: str) -> bytes:
    return f'package {package}\nimport raftsim "{_PACKAGE}"\n{declarations}\n'.encode()


def _module(root: Path, code: str) -> dict[Path, bytes]:
    """Return a go.mod that omits the required modules, unless the solution imports one of them.

    This keeps Go from downloading the modules that the lab's tester depends on.
    """
    file = next((path for directory in (root, *root.parents) if (path := directory / "go.mod").is_file()), None)
    if file is None:
        raise BadImplementation(
            f"{root}: go.mod not found. The solution must be inside a complete copy of the lab's src directory."
        )
    text = file.read_text(encoding="utf-8-sig", errors="replace")
    if any(f'"{module}' in code for module in re.findall(r"(\S+) v\d", text)):
        return {}
    return {file: "\n".join(re.findall(r"^(?:module|go) .*", text, re.MULTILINE)).encode()}


def _overlay(files: Mapping[Path, bytes | None], into: Path) -> Path:
    """Write the replacement files and the overlay file that maps the original paths to them."""
    replacements = dict.fromkeys(map(str, files), "")
    for number, (file, text) in enumerate(files.items()):
        if text is not None:
            copy = into / f"{_COPY}{number}-{file.name}"
            copy.write_bytes(text)
            replacements[str(file)] = str(copy)
    overlay = into / "overlay.json"
    overlay.write_text(json.dumps({"Replace": replacements}), encoding="utf-8")
    return overlay


class LabServer(Process):
    """A process that runs the program from `build`.

    Goroutines can't be stopped from the outside, so each process runs only one incarnation of its server.
    """

    # Run one goroutine at a time, until it blocks. Disable the garbage collector, which would change the scheduling
    # order.
    environment: ClassVar = {
        # Pass through variables such as DEBUG.
        **{name: value for name, value in os.environ.items() if not name.startswith("GO")},
        "GOMAXPROCS": "1",
        "GOGC": "off",
        "GOMEMLIMIT": "1GiB",
        "GODEBUG": "asynctimerchan=0,randseednop=1,randautoseed=1",  # regardless of the Go version in go.mod
    }
    is_reusable = False

    def __init__(self, command: Sequence[str]) -> None:
        super().__init__(command, first_s=2 * CALL_S)
        _, self._folder = command

    def ask(self, call: dict[str, Any]) -> tuple[dict[str, Any], str]:
        try:
            return super().ask(call)
        except ProgramFailed as failure:
            report = re.search(r"^(panic: .*|fatal error: .*|SIGABRT)", failure.printed, re.MULTILINE)
            if report is None:  # for example, after log.Fatal
                raise
            sys.stdout.write(failure.printed[: report.start()])  # whatever the solution printed before it crashed
            cause = str(failure) if report[0] == "SIGABRT" else report[0].removeprefix("fatal error: ")
            raise ProgramFailed(cause, _stacks(failure.printed[report.start() :], self._folder)) from None

    def _describe_timeout(self) -> str:
        self._process.send_signal(signal.SIGABRT)  # makes Go print its goroutine stacks
        self._describe_exit()
        return (
            f"{super()._describe_timeout()} (virtual time can't advance while a loop runs without sleeping or blocking)"
        )


def _stacks(report: str, directory: str) -> str:
    """Extract the solution's stack frames from a Go crash report, with one line per goroutine."""
    stacks: dict[str, None] = {}
    for state, stack in re.findall(r"^goroutine \d+ [^\[]*\[([^\],(]+).*\n((?:.+\n)+)", report, re.MULTILINE):
        frames = re.findall(rf"(\w+(?:\.func\d+)*)\(.*\n\t{re.escape(directory)}/(\S+)", stack)
        lines = ", called from ".join(f"{location} in {function}" for function, location in frames[:MAX_FRAMES])
        if lines:
            stacks[f"goroutine [{state.strip()}]: {lines}"] = None
    return "\n".join([*stacks][:MAX_FRAMES])
