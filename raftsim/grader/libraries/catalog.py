"""The libraries that raftsim has adapters for.

To add one, create a subpackage with the adapter's source files and a `library.py` that defines `LIBRARY`. That module
must not import the library itself. Start from the closest example: `pysyncobj_adapter/` for Python, `etcd_raft/` for Go
without goroutines, or `hashicorp_raft/` for Go with them.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from importlib import import_module
from pathlib import Path

from raftsim.grader.libraries.known_issues import KnownIssue
from raftsim.grader.libraries.versions import Versions


@dataclass(frozen=True, slots=True)
class GoModule:
    """A module that some versions of a library were published in.

    `subdirectory` is the library's place in a larger module. `requires` pins other modules, as `PATH@VERSION`, that the
    adapter or the library imports but that the library's go.mod may not list.
    """

    path: str
    releases: Versions = field(default_factory=Versions)
    subdirectory: str = ""
    requires: tuple[str, ...] = ()

    @property
    def import_path(self) -> str:
        return f"{self.path}/{self.subdirectory}" if self.subdirectory else self.path


@dataclass(frozen=True, slots=True)
class GoAdapter:
    """A program in package `main`, made of the `*.go` files in the adapter's directory. It has no go.mod.

    - `modules` lists the current module first. The adapter imports that one, and builds of the others use a copy of the
      adapter with rewritten imports.
    - `tags` maps each build tag to a regular expression. The tag is set if the expression occurs in a Go file of the
      library's package or its subpackages, so "" always sets it. Compatibility files select on these tags with
      `//go:build`. Unlike a version number, this also works for commits and forks.
    - `has_goroutines` builds with the seeded runtime from `lab/toolchain.py`, and with `synctest.go` as the package
      `testing/synctest`. Each incarnation of a server then gets a new process.
    """

    modules: tuple[GoModule, ...]
    tags: Mapping[str, str] = field(default_factory=dict)
    has_goroutines: bool = False


@dataclass(frozen=True, slots=True)
class PythonAdapter:
    """The class `Raft` in the file `adapter.py` of the adapter's directory.

    `project` is the library's name on PyPI, and `package` is the name that the adapter imports.
    """

    project: str
    package: str


@dataclass(frozen=True, slots=True)
class Library:
    """A Raft library and its adapter, whose source files are in `directory`.

    `untested` lists the parts of the library that the adapter never runs, which a pass has to mention.
    """

    name: str
    directory: Path
    adapter: GoAdapter | PythonAdapter
    aliases: tuple[str, ...] = ()
    known_issues: tuple[KnownIssue, ...] = ()
    untested: tuple[str, ...] = ()


@cache
def libraries() -> tuple[Library, ...]:
    """Return every library, in order of its adapter's directory."""
    entries = sorted(Path(__file__).parent.glob("*/library.py"))
    return tuple(import_module(f"{__package__}.{entry.parent.name}.library").LIBRARY for entry in entries)


def find_library(name: str) -> Library | None:
    """Return the library with this name or alias, ignoring case."""
    for library in libraries():
        if name.lower() in map(str.lower, (library.name, *library.aliases)):
            return library
    return None
