"""Find the files of a lab solution, the way they import each other, and the year of their lab."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from raftsim.grader.loading.implementation import BadImplementation

LAB_PACKAGES: Final = ("labrpc", "labgob", "tester1", "raftapi")

_COMMENT_OR_STRING: Final = re.compile(rb'//[^\n]*|/\*.*?\*/|("(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\')', re.DOTALL)


@dataclass(frozen=True, slots=True)
class Layout:
    """A solution in `directory`.

    The lab's packages are in `root`, and their import paths start with `prefix`. `go_mod` is the module's go.mod, or
    None if the solution doesn't use one. `sources` are the solution's own files, and `tester_files` are the files in
    the same package that only the lab's tests need.
    """

    directory: Path
    package: str
    root: Path
    prefix: str
    go_mod: Path | None
    sources: Mapping[Path, bytes]
    tester_files: Mapping[Path, bytes]
    year: int

    @property
    def import_path(self) -> str:
        """The path that a subdirectory of the solution would use to import it."""
        if self.prefix.startswith("."):
            return ".."
        if self.go_mod is not None:
            return (Path(_module_name(self.go_mod)) / self.directory.relative_to(self.go_mod.parent)).as_posix()
        return self.prefix + self.directory.relative_to(self.root).as_posix()

    def imported_packages(self) -> dict[Path, dict[Path, bytes]]:
        """Return the files of each local package that the solution imports, directly or indirectly."""
        packages: dict[Path, dict[Path, bytes]] = {}
        unread = [self.sources]
        while unread:
            for name in re.findall(rf'"{re.escape(self.prefix)}(\w[\w/.-]*)"', code_of(unread.pop())):
                directory = self.root / name
                if directory not in packages and directory != self.directory and name not in LAB_PACKAGES:
                    packages[directory] = read_package(directory)
                    unread.append(packages[directory])
        return {directory: files for directory, files in packages.items() if files}


def find_layout(source: str) -> Layout:
    """Inspect the solution in the `source` directory. Raises BadImplementation if there isn't one."""
    directory = Path(source).resolve()
    files = read_package(directory)
    make = next((text for text in files.values() if re.search(rb"(?m)^(func|var) Make\b", text)), b"")
    package = package_name(make)
    has_tester = re.search(r'"\S*tester1"', code_of(files)) is not None
    tester_names = ("server.go", "test.go", "proxy.go") if has_tester else ("config.go",)
    sources = {file: text for file, text in files.items() if file.name not in tester_names or text is make}
    imported = re.search(r'"(\S*)labrpc"', code_of(sources))
    if not (package and imported):
        raise BadImplementation(
            f"{source}: expected the directory that contains the lab's raft.go, such as src/raft or src/raft1"
        )
    tests = {file: file.read_bytes() for file in sorted(directory.glob("[!._]*_test.go"))}
    tester_files = {file: text for file, text in (files | tests).items() if file not in sources}
    prefix = imported[1]
    go_mod, root = _find_root(directory, prefix)
    year = _year(code_of(sources), code_of(tester_files), code_of(read_package(root / "labrpc")))
    return Layout(directory, package, root, prefix, go_mod, sources, tester_files, year)


def read_package(directory: Path) -> dict[Path, bytes]:
    """Read a package's source files. Like Go, skip names that start with "." or "_", such as editor lock files."""
    files = sorted(file for file in directory.glob("[!._]*.go") if file.is_file())
    sources = {file: file.read_bytes() for file in files if not file.stem.endswith("_test")}
    return {file: text for file, text in sources.items() if not re.search(rb"(?m)^//(go:| \+)build ignore", text)}


def code_of(files: Mapping[Path, bytes]) -> str:
    """Return the text of the files without comments."""
    return "\n".join(_COMMENT_OR_STRING.sub(rb"\1", text).decode(errors="replace") for text in files.values())


def package_name(text: bytes) -> str:
    clause = re.search(r"\bpackage (\w+)", code_of({Path(): text}))
    return clause[1] if clause else ""


def _find_root(directory: Path, prefix: str) -> tuple[Path | None, Path]:
    """Return the go.mod that the import prefix refers to, if any, and the directory that contains labrpc."""
    ancestors = (directory, *directory.parents)
    for go_mod in (ancestor / "go.mod" for ancestor in ancestors):
        if go_mod.is_file() and prefix.startswith(module := f"{_module_name(go_mod)}/"):
            return go_mod, go_mod.parent / prefix.removeprefix(module)
    if prefix.startswith("."):
        return None, (directory / prefix).resolve()
    return None, next((parent for parent in directory.parents if (parent / "labrpc").is_dir()), directory.parent)


def _module_name(go_mod: Path) -> str:
    text = go_mod.read_text(encoding="utf-8-sig", errors="replace")
    module = re.search(r'^\s*module\s+"?([^\s"]+)', text, re.MULTILINE)
    return module[1] if module else ""


def _year(solution: str, tester: str, labrpc: str) -> int:
    """Return the first year of the lab whose tests match the solution's copy. Some years have identical tests.

    If the tester's files are missing, this goes by the interface that the solution implements.
    """
    if re.search(r'"\S*tester1"', solution):
        return 2026 if "svcMeth" in labrpc and "argsType" not in labrpc else 2025
    if "applyErr" not in tester:
        if "SnapshotValid" not in solution:
            return 2020
        return 2021 if "CondInstallSnapshot" in solution else 2023
    if "ingestSnap" in tester:
        return 2022 if ".CondInstallSnapshot(" in tester else 2023
    if "SnapshotValid" in tester:
        return 2021
    return 2020 if "bytesTotal" in tester else 2018
