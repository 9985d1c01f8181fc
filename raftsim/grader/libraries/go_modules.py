"""Resolve, fetch, and build a Go library with the `go` command, which applies the user's proxy settings."""

import json
import re
import shutil
import textwrap
from pathlib import Path
from typing import Any, Final

from raftsim.grader.lab import toolchain
from raftsim.grader.libraries.build_cache import scratch_directory
from raftsim.grader.libraries.catalog import GoAdapter, GoModule, Library
from raftsim.grader.libraries.forks import source_files
from raftsim.grader.libraries.pinned import PinnedLibrary, ToolUnavailable
from raftsim.grader.libraries.versions import LATEST, release_order
from raftsim.grader.loading.implementation import BadImplementation

PROGRAM: Final = "server"
MAX_ERROR_LINES: Final = 20
_SYNCTEST: Final = Path(__file__).with_name("synctest.go")
# Besides the adapter and the library, these files determine what gets built.
BUILD_INPUTS: Final = (
    Path(__file__),
    _SYNCTEST,
    Path(toolchain.__file__),
    toolchain.GO_SOURCES / "stand_ins" / "runtime.go",
)
_NETWORK_ERROR: Final = re.compile(
    r"dial tcp|proxyconnect|i/o timeout|TLS handshake|x509:|GOPROXY=off|connection reset|: 5\d\d [A-Z]"
)
_NEWER_GO: Final = re.compile(r"requires go >= ([\d.]+)")


def resolve(library: Library, adapter: GoAdapter, version: str) -> PinnedLibrary:
    """Return the exact version and the module for a release, a commit, a branch, or `LATEST`."""
    _find_go(library)
    query = f"v{version}" if release_order(version) and not version.startswith("v") else version
    modules = [module for module in adapter.modules if module.releases.may_include(query)]
    errors = []
    with scratch_directory() as scratch:
        for module in modules[:1] if version == LATEST else modules:
            try:
                found = _query(["list", "-m", "-json", f"{module.path}@{query}"], scratch, f"{library.name}@{version}")
            except _GoFailed as failure:
                errors.append(str(failure))
            else:
                return PinnedLibrary(library.name, found["Version"], module.path)
    raise BadImplementation(
        f"-library: version {version!r} of {library.name} not found:\n{_quoted(errors[0] if errors else '')}\n"
        f"To list the releases, run:\n    go list -m -versions {adapter.modules[0].path}"
    )


def build(pinned: PinnedLibrary, adapter: GoAdapter, output: Path) -> Path:
    """Build the adapter as `PROGRAM` in `output`, and return the directory of the library's code."""
    goroot, go_version = _find_go(pinned.library)
    module = next(module for module in adapter.modules if module.path == pinned.module)
    with scratch_directory() as scratch:
        flags = [f"-overlay={_seeded_runtime(goroot, go_version, scratch)}"] if adapter.has_goroutines else []
        workspace = scratch / "adapter"
        workspace.mkdir()
        try:
            source = _fetch(pinned, scratch) / module.subdirectory
            _copy_adapter(pinned.library.directory, workspace, adapter.modules[0], module)
            (workspace / "go.mod").write_text(_go_mod(pinned, module), encoding="utf-8")
            flags += [f"-tags={','.join(_tags(adapter, source))}", f"-o={output / PROGRAM}"]
            _go(["build", "-mod=mod", *flags, "."], workspace, str(pinned))
        except _GoFailed as failure:
            raise BadImplementation(_explain_build_failure(pinned, str(failure), go_version)) from None
    return source


class _GoFailed(Exception):
    """Raised with the error output of a `go` command."""


def _find_go(library: Library) -> tuple[Path, str]:
    needs = f"-library needs Go {toolchain.GO_VERSION} or later to build {library.name}"
    if shutil.which("go") is None:
        raise ToolUnavailable(f"{needs}, but the 'go' command wasn't found. {toolchain.GET_GO}")
    goroot, version = toolchain.installed_go()
    if not toolchain.is_new_enough(version):
        raise ToolUnavailable(f"{needs}, but found {version}. {toolchain.GET_GO}")
    return goroot, version


def _go(arguments: list[str], directory: Path, subject: str) -> str:
    """Run Go and return its output. Raises _GoFailed, or BadImplementation if the environment is at fault."""
    result = toolchain.run_go(arguments, directory, {"GO111MODULE": "on", "GIT_TERMINAL_PROMPT": "0"})
    if result.returncode == 0:
        return result.stdout
    errors = re.sub(r"^go: (downloading|finding|found) .*\n", "", result.stderr, flags=re.MULTILINE).strip()
    errors = errors or _json_object(result.stdout).get("Error") or f"go exited with code {result.returncode}"
    if newer := _NEWER_GO.search(errors):
        raise BadImplementation(f"{subject} needs Go {newer[1]} or later. Install it from go.dev/dl.")
    if _NETWORK_ERROR.search(errors):
        raise ToolUnavailable(
            f"can't download {subject}:\n{_quoted(errors)}\n"
            "The first run of each version needs a network connection. Check your connection and 'go env GOPROXY'."
        )
    raise _GoFailed(errors)


def _query(arguments: list[str], directory: Path, subject: str) -> dict[str, Any]:
    """Run a command that describes a module. The empty go.mod hides any module that encloses `directory`."""
    (directory / "go.mod").write_text("module query\n", encoding="utf-8")
    description = _json_object(_go(arguments, directory, subject))
    if "Version" not in description:
        raise _GoFailed(f"unexpected output from 'go {' '.join(arguments)}'")
    return description


def _json_object(text: str) -> dict[str, Any]:
    try:
        value = json.loads(text)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}


def _fetch(pinned: PinnedLibrary, scratch: Path) -> Path:
    if pinned.fork:
        return Path(pinned.fork)
    return Path(_query(["mod", "download", "-json", f"{pinned.module}@{pinned.version}"], scratch, str(pinned))["Dir"])


def _copy_adapter(directory: Path, workspace: Path, current: GoModule, module: GoModule) -> None:
    import_prefix = re.compile(rf'"{re.escape(current.import_path)}(?=["/])')
    for file in directory.glob("*.go"):
        text = import_prefix.sub(f'"{module.import_path}', file.read_text(encoding="utf-8"))
        (workspace / file.name).write_text(text, encoding="utf-8")


def _go_mod(pinned: PinnedLibrary, module: GoModule) -> str:
    major = re.search(r"/(v\d+)$", module.path)
    version = pinned.version or f"{major[1] if major else 'v0'}.0.0"
    lines = ["module raftsim/adapter", f"go {toolchain.GO_VERSION}", f"require {module.path} {version}"]
    lines += [f"require {requirement.replace('@', ' ')}" for requirement in module.requires]
    if pinned.fork:
        # This also keeps a dependency that requires a later release from displacing the fork.
        lines.append(f"replace {module.path} => {json.dumps(pinned.fork, ensure_ascii=False)}")
    else:
        lines.append(f"replace {module.path} => {module.path} {version}")
    return "\n".join(lines) + "\n"


def _tags(adapter: GoAdapter, source: Path) -> list[str]:
    files = [file for file in source_files(source) if file.suffix == ".go" and not file.name.endswith("_test.go")]
    code = "\n".join(file.read_text(encoding="utf-8", errors="replace") for file in files)
    return [tag for tag, pattern in adapter.tags.items() if re.search(pattern, code, re.MULTILINE)]


def _seeded_runtime(goroot: Path, go_version: str, scratch: Path) -> Path:
    """Write an overlay that replaces parts of the standard library, and return its path."""
    files = toolchain.seeded_runtime(goroot, go_version)
    files[goroot / toolchain.PACKAGE / _SYNCTEST.name] = _SYNCTEST.read_bytes()
    return toolchain.write_overlay(files, scratch)


def _explain_build_failure(pinned: PinnedLibrary, errors: str, go_version: str) -> str:
    failed_packages = re.findall(r"^# (\S+)", errors, re.MULTILINE)
    details = _quoted(re.sub(r"^# .*\n", "", errors, flags=re.MULTILINE))
    if {"runtime", toolchain.PACKAGE} & {*failed_packages}:
        return f"{toolchain.unsupported_go(go_version)}\n{details}"
    if failed_packages == ["raftsim/adapter"]:
        advice = "Keep the library's public API unchanged." if pinned.fork else "Try a different version."
        return f"raftsim's adapter doesn't compile against {pinned}:\n{details}\n{advice}"
    return f"can't build {pinned}:\n{details}"


def _quoted(errors: str) -> str:
    return textwrap.indent("\n".join(errors.splitlines()[:MAX_ERROR_LINES]), "    ")
