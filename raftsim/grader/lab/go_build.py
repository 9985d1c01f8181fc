"""Build a lab solution into a program.

The build uses `go build -overlay` to substitute files, so it doesn't modify the solution or the Go installation. It
keeps the solution's own labrpc and persister, with hooks, so anything that compiles against those still compiles.
"""

import os
import re
from collections.abc import Callable, Mapping
from functools import partial
from itertools import count
from pathlib import Path
from typing import Final, NamedTuple

from raftsim.base import system
from raftsim.grader.lab import hooks
from raftsim.grader.lab.layout import Layout, code_of, find_layout, package_name, read_package
from raftsim.grader.lab.toolchain import (
    COPY,
    GO_SOURCES,
    PACKAGE,
    find_go,
    run_go,
    runtime_files,
    unsupported_go,
    write_overlay,
)
from raftsim.grader.loading.implementation import BadImplementation

Files = dict[Path, bytes | None]  # replacements for files, where None excludes a file from the build

_MAIN: Final = "raftsim_main"
_GOPATH_LANGUAGE: Final = "1.21"  # the version of the language that Go uses without a go.mod


class _Variant(NamedTuple):
    """A way to build the solution.

    The first attempt omits the lab's tester, which is slow to build and has dependencies that Go may need to download.
    """

    with_tester: bool = False
    with_hooks: bool = True


def build(source: str, into: Path) -> tuple[str, str, str]:
    """Build the solution in the `source` directory, and return the command that runs the program.

    The command consists of the program, which is written to `into`, the solution's directory, and the year of its lab.
    Raises BadImplementation.
    """
    if system.IS_WINDOWS:
        raise BadImplementation(f"-lab: {system.NEEDS_UNIX}")
    layout = find_layout(source)
    goroot, version = find_go()
    runtime = runtime_files(goroot, version)
    program = into / "server"
    variant = _Variant()
    errors = _compile(layout, _files(layout, variant) | runtime, program)
    while errors and (fallback := _fallback(layout, variant, errors)):
        variant = fallback
        errors = _compile(layout, _files(layout, variant) | runtime, program)
    if errors:
        details = re.sub(rf"^#.*\n|\S*{COPY}\d+-", "", errors, flags=re.MULTILINE).rstrip()
        if "# runtime" in errors or f"# {PACKAGE}" in errors:
            raise BadImplementation(f"{unsupported_go(version)}\n{details}")
        raise BadImplementation(f"can't build {source}:\n{details}")
    return str(program), str(layout.directory), str(layout.year)


def _compile(layout: Layout, files: Files, program: Path) -> str:
    """Run the compiler, and return its errors."""
    environment = {"GO111MODULE": "on"}
    if layout.prefix == "" or layout.prefix.startswith("."):  # the labs before 2021 don't use modules
        workspace = program.parent if layout.prefix else layout.root.parent
        gopath = os.pathsep.join([str(workspace), os.environ.get("GOPATH") or str(Path.home() / "go")])
        environment = {"GO111MODULE": "off", "GOPATH": str(workspace) if layout.prefix else gopath}
    overlay = write_overlay(files, program.parent)
    result = run_go(["build", f"-overlay={overlay}", f"-o={program}", f"./{_MAIN}"], layout.directory, environment)
    return (result.stderr or f"go exited with code {result.returncode}") if result.returncode else ""


def _fallback(layout: Layout, failed: _Variant, errors: str) -> _Variant | None:
    """Return the next variant to try, or None if the errors must be in the solution."""
    if not failed.with_tester and _needs_tester(layout, errors):
        return failed._replace(with_tester=True)
    if failed.with_hooks and "syntax error" in errors:  # hooks are inserted without parsing the code
        return failed._replace(with_hooks=False)
    return None


def _needs_tester(layout: Layout, errors: str) -> bool:
    """Return whether the compiler missed a module, or a name that the lab's tester might declare."""
    if "no required module provides" in errors:
        return True
    names = re.findall(r"undefined: (?:\w+\.)?(\w+)|has no field or method (\w+)", errors)
    tester = code_of({**layout.tester_files, **read_package(layout.root / "tester1")})
    return any(re.search(rf"\b{name or member}\b", tester) for name, member in names)


def _files(layout: Layout, variant: _Variant) -> Files:
    add_hooks = partial(hooks.with_hooks, loop_numbers=count()) if variant.with_hooks else bytes
    sources = {**layout.sources, **(_tester_sources(layout) if variant.with_tester else {})}
    files: Files = dict.fromkeys(layout.tester_files)
    files |= _hooked_package(sources, add_hooks)
    for package in layout.imported_packages().values():
        files |= _hooked_package(package, add_hooks)
    files |= _labrpc(layout.root / "labrpc")
    if layout.year >= 2025:
        files |= _tester_package(layout.root / "tester1", is_complete=variant.with_tester)
    elif not any(text and hooks.is_persister(text) for text in files.values()):
        files[layout.directory / "persister.go"] = _stand_in_persister(layout.package)
    main = f'import solution "{layout.import_path}"\nfunc main() {{ raftsim.Main(solution.Make) }}'
    files[layout.directory / _MAIN / "main.go"] = hooks.go_file("main", main)
    return files | _module(layout, files, with_tester=variant.with_tester)


def _tester_sources(layout: Layout) -> dict[Path, bytes]:
    """Return the tester's files under names that `go build` doesn't skip."""
    return {
        file.with_name(file.name.replace("_test.go", "_tests.go")): text
        for file, text in layout.tester_files.items()
        if package_name(text) == layout.package
    }


def _hooked_package(sources: Mapping[Path, bytes], add_hooks: Callable[[bytes], bytes]) -> Files:
    hooked: Files = {}
    for file, text in sources.items():
        with_saves = hooks.with_save_hooks(text) if hooks.is_persister(text) else text
        hooked[file] = with_saves if file.name == "persister.go" else add_hooks(with_saves)
    file, text = next(iter(sources.items()))
    return hooked | _hook_declarations(file.parent, package_name(text))


def _hook_declarations(directory: Path, package: str) -> Files:
    return {directory / "raftsim_hooks.go": hooks.go_file(package, hooks.DECLARATIONS)}


def _labrpc(directory: Path) -> Files:
    sources = read_package(directory)
    files: Files = {file: hooks.with_call_hook(text) for file, text in sources.items() if hooks.has_call(text)}
    if not files:
        files = dict.fromkeys(sources) | {directory / "labrpc.go": hooks.with_call_hook(_stand_in("labrpc.go"))}
    return files | _hook_declarations(directory, "labrpc")


def _tester_package(directory: Path, *, is_complete: bool) -> Files:
    """Return the package that holds the persister since 2025. Unless it `is_complete`, annotations are just printed."""
    sources = read_package(directory)
    files: Files = {} if is_complete else dict.fromkeys(sources) | {directory / "annotation.go": _stand_in("tester.go")}
    persisters: Files = {
        file: hooks.with_save_hooks(text) for file, text in sources.items() if hooks.is_persister(text)
    }
    files |= persisters or {directory / "persister.go": _stand_in_persister("tester")}
    return files | _hook_declarations(directory, "tester")


def _stand_in(name: str) -> bytes:
    return (GO_SOURCES / "stand_ins" / name).read_bytes()


def _stand_in_persister(package: str) -> bytes:
    return hooks.with_save_hooks(_stand_in("persister.go").replace(b"package tester", f"package {package}".encode()))


def _module(layout: Layout, files: Files, *, with_tester: bool) -> Files:
    """Return a replacement for go.mod, if one is needed.

    A solution that imports the lab by its path in GOPATH gets a module with that path. An existing go.mod loses its
    requirements unless the build uses them, so that Go doesn't download the modules that only the tester needs.
    """
    if layout.go_mod is None:
        module = f"module {layout.prefix.rstrip('/')}\ngo {_GOPATH_LANGUAGE}\n"
        return {layout.root / "go.mod": module.encode()} if layout.prefix.strip("./") else {}
    text = layout.go_mod.read_text(encoding="utf-8-sig", errors="replace")
    code = code_of({file: source for file, source in files.items() if source})
    uses_requirement = any(f'"{module}' in code for module in re.findall(r"(\S+) v\d", text))
    if with_tester or uses_requirement or layout.go_mod.with_name("vendor").is_dir():
        return {}
    return {layout.go_mod: "\n".join(re.findall(r"^(?:module|go) .*", text, re.MULTILINE)).encode()}
