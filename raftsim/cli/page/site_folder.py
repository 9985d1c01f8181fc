"""The folder of a site: replaces its files, and adds Pyodide and raftsim's modules for a live cluster."""

from __future__ import annotations

import ast
import json
import os
import shutil
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from hashlib import sha256
from importlib.metadata import files
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import raftsim
from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.web.page_actions import COMMANDS, JUDGE

# Replaces the files of a site in its folder, and keeps all files that others have put there.

LIST: Final = "SHA256SUMS"  # the files of a site with their digests, as sha256sum reads them


@contextmanager
def new_site(folder: Path) -> Iterator[Path]:
    """Yield an empty folder. If the block succeeds, its files replace those of the site in `folder`.

    Raises Failure if `folder` has other files, except hidden ones such as those of git.
    """
    try:
        folder.mkdir(parents=True, exist_ok=True)
        former = list(_former_files(folder))
        with TemporaryDirectory(dir=folder, prefix=".raftsim-site-") as directory:
            new = Path(directory)
            yield new
            files = sorted(path.relative_to(new) for path in new.rglob("*") if path.is_file())
            digests = "".join(f"{_digest(new / name)}  {name.as_posix()}\n" for name in files)
            for path in former:
                path.unlink()
            (folder / LIST).write_text(digests, encoding="utf-8")
            for name in files:
                (folder / name).parent.mkdir(parents=True, exist_ok=True)
                (new / name).replace(folder / name)
    except OSError as error:
        raise Failure(f"{error.filename or folder} cannot be written: {error.strerror}", code=BAD_INPUT) from None


def _former_files(folder: Path) -> Iterator[Path]:
    """The files of the site that the folder has. Raises Failure if there are others."""
    listed = _listed(folder / LIST)
    for root, folders, names in os.walk(folder):
        folders[:] = [name for name in folders if not name.startswith(".")]
        for path in (Path(root, name) for name in names if not name.startswith(".")):
            name = path.relative_to(folder).as_posix()
            if name != LIST and (name not in listed or listed[name] != _digest(path)):
                reason = "was changed since" if name in listed else "is not of a site that raftsim has written"
                raise Failure(f"{path} {reason}. Move it away, or name another folder", code=BAD_INPUT)
            yield path


def _listed(path: Path) -> dict[str, str]:
    """The digests by name."""
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    return {name: digest for digest, _, name in (line.partition("  ") for line in lines)}


def _digest(path: Path) -> str:
    return sha256(path.read_bytes()).hexdigest()


# Adds to the folder of a site the files that a live cluster needs: Pyodide, and modules that it has compiled.

VERSION: Final = "314"  # of Pyodide, with CPython 3.14
FOLDER: Final = "pyodide"  # in the site
_COPIED: Final = ("pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "pyodide-lock.json")
_DISTRIBUTIONS: Final = ("raftsim", "click", "msgpack", "ruamel.yaml")
_HERE: Final = Path(__file__).parent
_NOTICE: Final = """\
This folder has Pyodide {version}, unchanged, under the Mozilla Public License 2.0. Its source code is at
https://github.com/pyodide/pyodide/tree/{version}

Pyodide contains Python, whose source code is at https://github.com/python/cpython

python.zip has compiled modules of Python, of raftsim, and of the packages that raftsim needs. The licenses follow.
"""


def add_live_cluster(site: Path, package: Path, tell: Callable[[str], None]) -> None:
    """Add the files from the npm package `pyodide`, and tell the progress. Raises Failure, OSError."""
    version = _version(package)
    folder = site / FOLDER
    folder.mkdir(exist_ok=True)
    for name in _COPIED:
        shutil.copyfile(package / name, folder / name)
    shutil.copyfile(_HERE / "worker.mjs", site / "worker.mjs")
    (folder / "LICENSES.txt").write_text("\n\n".join(_licenses(version)), encoding="utf-8")
    write_modules(package, folder, tell)


def _version(package: Path) -> str:
    """The version of the npm package in this folder. Raises Failure if it is another package or version."""
    install = f"npm install pyodide@{VERSION}"
    try:
        about = json.loads((package / "package.json").read_text(encoding="utf-8"))
    except (OSError, ValueError):
        about = None
    if not isinstance(about, dict) or about.get("name") != "pyodide":
        raise Failure(f"-pyodide: {package} is not the npm package pyodide. Get it with: {install}", code=BAD_INPUT)
    version = str(about.get("version"))
    if not version.startswith(f"{VERSION}."):
        reason = f"{package} has version {version}, and raftsim needs {VERSION}"
        raise Failure(f"-pyodide: {reason}. Get it with: {install}", code=BAD_INPUT)
    if missing := [name for name in _COPIED if not (package / name).is_file()]:
        raise Failure(f"-pyodide: {package} has no {missing[0]}. Install it again: {install}", code=BAD_INPUT)
    if shutil.which("node") is None:
        raise Failure("-pyodide: this needs the command node, which comes with npm", code=BAD_INPUT)
    return version


def _licenses(version: str) -> Iterator[str]:
    """The notices and licenses of all software in the folder."""
    yield _NOTICE.format(version=version)
    for name in ("pyodide", "python"):
        yield f"{name}\n\n{(_HERE / 'licenses' / name).with_suffix('.txt').read_text(encoding='utf-8')}"
    for name in _DISTRIBUTIONS:
        for file in files(name) or ():
            if ".dist-info" in str(file) and file.name.startswith(("LICENSE", "COPYING")):
                yield f"{name}\n\n{file.read_text(encoding='utf-8')}"


# Writes python.zip: the modules that the worker may import, compiled by the Pyodide that will load them.

ARCHIVE: Final = "python.zip"
_PACKAGES: Final = ("raftsim", "click", "msgpack", "ruamel")
_NEEDED: Final = "raftsim.cli.page.page_requests"  # the worker cannot start without it
_ENTRIES: Final = (
    _NEEDED,
    *(f"raftsim.cli.commands.{command}" for command in (*COMMANDS, JUDGE)),
    *(f"encodings.{codec}" for codec in ("utf_8_sig", "utf_16", "utf_16_le", "utf_16_be")),  # see `decode_text`
)
_LEFT_OUT: Final = (  # they start processes, or write output that the page does not ask for
    "ctypes",
    "raftsim.local_cluster.cluster",
    "raftsim.cli.printing.go_template",
    "raftsim.cli.printing.go_template_functions",
    "raftsim.bughunt.sweep.sweep_output",
    "raftsim.bughunt.sweep.process_pool",
    "raftsim.scenario.live.live_faults",
    "raftsim.scenario.live.live_target",
    "raftsim.report.report_page",
)
_COMPILE: Final = """
const [url, target, archive, packages, needed, names] = process.argv.slice(1);
const { loadPyodide } = await import(url);
const python = await loadPyodide({ env: { PYTHONPYCACHEPREFIX: "/cache" } });
for (const [name, path] of Object.entries(JSON.parse(packages))) python.mountNodeFS(`/modules/${name}`, path);
python.mountNodeFS("/target", target);
python.runPython("import sys; sys.path.insert(0, '/modules')");
const { write_archive } = python.pyimport("raftsim.cli.page.compile_modules");
write_archive(needed, JSON.parse(names), `/target/${archive}`, (text) => console.log(text));
"""


def write_modules(package: Path, folder: Path, tell: Callable[[str], None]) -> None:
    """Have the Pyodide of this npm package write python.zip into `folder`, and tell the progress. Raises Failure."""
    names = sorted(_imported_modules())
    packages = {name: _folder_of(name) for name in _PACKAGES}
    url = (package / "pyodide.mjs").resolve().as_uri()
    data = (str(folder.resolve()), ARCHIVE, json.dumps(packages), _NEEDED, json.dumps(names))
    command = ("node", "--input-type=module", "--eval", _COMPILE, url, *data)
    with subprocess.Popen(command, stdout=subprocess.PIPE, encoding="utf-8") as compiler:
        for line in compiler.stdout or ():
            tell(line.strip())
    if compiler.returncode:
        raise Failure("-pyodide: Pyodide has failed to compile the modules")
    (folder / ARCHIVE).chmod(0o644)  # Pyodide lets everybody write it


def _imported_modules() -> set[str]:
    """The modules that the worker may import, also later. The modules of other packages import theirs by themselves."""
    found, waiting = set[str](), [*_ENTRIES]
    while waiting:
        if (name := waiting.pop()) not in found and name not in _LEFT_OUT:
            found.add(name)
            waiting += _imports(name)
    return found


def _imports(name: str) -> Iterator[str]:
    """The modules that a module of raftsim imports, also inside functions."""
    source = _source(name)
    for node in ast.walk(ast.parse(source.read_text(encoding="utf-8"))) if source else ():
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module:
            yield node.module
            yield from (inner for alias in node.names if _source(inner := f"{node.module}.{alias.name}"))


def _source(name: str) -> Path | None:
    """The file of a module of raftsim."""
    package, *rest = name.split(".")
    path = Path(raftsim.__file__).parent.joinpath(*rest)
    files = (path.with_suffix(".py"), path / "__init__.py") if package == "raftsim" else ()
    return next((file for file in files if file.is_file()), None)


def _folder_of(package: str) -> str:
    spec = find_spec(package)
    assert spec is not None
    assert spec.submodule_search_locations
    return next(iter(spec.submodule_search_locations))
