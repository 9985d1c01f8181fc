"""Add a live cluster to a static site: Pyodide, the Web Worker's script, the compiled modules, and their licenses."""

import json
import shutil
from collections.abc import Callable, Iterator
from importlib.metadata import files
from pathlib import Path
from typing import Final

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.web.static_site.python_archive import write_modules

VERSION: Final = "314"  # the Pyodide release that ships CPython 3.14
DIRECTORY: Final = "pyodide"  # relative to the site's root
_COPIED: Final = ("pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "pyodide-lock.json")
_DISTRIBUTIONS: Final = ("raftsim", "click", "msgpack", "ruamel.yaml")
_HERE: Final = Path(__file__).parent
_NOTICE: Final = """\
This directory contains an unmodified copy of Pyodide {version}, licensed under the Mozilla Public License 2.0. Its
source code is available at https://github.com/pyodide/pyodide/tree/{version}

Pyodide includes Python, whose source code is available at https://github.com/python/cpython

python.zip contains compiled modules from Python, raftsim, and raftsim's dependencies. Their licenses follow.
"""


def add_live_cluster(site: Path, package: Path, progress: Callable[[str], None]) -> None:
    """Copy Pyodide from its npm package into the site and compile the modules. Raises Failure or OSError."""
    version = _version(package)
    directory = site / DIRECTORY
    directory.mkdir(exist_ok=True)
    for name in _COPIED:
        shutil.copyfile(package / name, directory / name)
    shutil.copyfile(_HERE / "worker.mjs", site / "worker.mjs")
    (directory / "LICENSES.txt").write_text("\n\n".join(_licenses(version)), encoding="utf-8")
    write_modules(package, directory, progress)


def _version(package: Path) -> str:
    """Return the version of the npm package at `package`. Raises Failure unless it's a usable copy of Pyodide."""
    install = f"npm install pyodide@{VERSION}"
    try:
        manifest = json.loads((package / "package.json").read_text(encoding="utf-8"))
    except OSError, ValueError:
        manifest = None
    if not isinstance(manifest, dict) or manifest.get("name") != "pyodide":
        raise Failure(f"-pyodide: {package} isn't the pyodide npm package. Install it with '{install}'", code=BAD_INPUT)
    version = str(manifest.get("version"))
    if not version.startswith(f"{VERSION}."):
        reason = f"{package} is version {version}, but raftsim requires {VERSION}"
        raise Failure(f"-pyodide: {reason}. Install it with '{install}'", code=BAD_INPUT)
    if missing := [name for name in _COPIED if not (package / name).is_file()]:
        raise Failure(f"-pyodide: {package} is missing {missing[0]}. Reinstall it with '{install}'", code=BAD_INPUT)
    if shutil.which("node") is None:
        raise Failure("-pyodide requires Node.js, but 'node' isn't on your PATH", code=BAD_INPUT)
    return version


def _licenses(version: str) -> Iterator[str]:
    """Yield the notices and licenses for all bundled software."""
    yield _NOTICE.format(version=version)
    for name in ("pyodide", "python"):
        yield f"{name}\n\n{(_HERE / 'licenses' / name).with_suffix('.txt').read_text(encoding='utf-8')}"
    for name in _DISTRIBUTIONS:
        for file in files(name) or ():
            if ".dist-info" in str(file) and file.name.startswith(("LICENSE", "COPYING")):
                yield f"{name}\n\n{file.read_text(encoding='utf-8')}"
