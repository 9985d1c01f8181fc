"""Build python.zip, which holds the modules that the Web Worker may import, compiled by the Pyodide that loads them."""

import ast
import json
import subprocess
from collections.abc import Callable, Iterator
from importlib.util import find_spec
from pathlib import Path
from typing import Final

import raftsim
from raftsim.base.errors import Failure
from raftsim.web.search_commands import COMMANDS, JUDGE

ARCHIVE: Final = "python.zip"
_PACKAGES: Final = ("raftsim", "click", "msgpack", "ruamel")
_REQUIRED: Final = "raftsim.cli.page.worker_entry"  # the worker can't start without this module
_ENTRIES: Final = (
    _REQUIRED,
    *(f"raftsim.cli.commands.{command}" for command in (*COMMANDS, JUDGE)),
    "encodings.utf_8_sig",  # see `decode_text`
)
_EXCLUDED: Final = (  # These modules start processes or produce output that the web UI never requests.
    "ctypes",
    "raftsim.agent.replay_processes",
    "raftsim.base.worker_pool",
    "raftsim.replicated.adapter",
    "raftsim.replicated.methods",
    "raftsim.local_cluster.cluster",
    "raftsim.cli.guidance.no_server",
    "raftsim.cli.printing.go_template",
    "raftsim.cli.printing.go_structs",
    "raftsim.cli.printing.go_template_functions",
    "raftsim.cli.parallel_runs",
    "raftsim.bughunt.sweep.sweep_output",
    "raftsim.bughunt.sweep.process_pool",
    "raftsim.bughunt.sweep.named_executors",
    "raftsim.bughunt.sweep.saved_state",
    "raftsim.scenario.agents.agent_servers",
    "raftsim.scenario.agents.agent_target",
    "raftsim.scenario.live.live_faults",
    "raftsim.scenario.live.live_target",
    "raftsim.ops.logs.reading.parse_line",
    "raftsim.report.recording",
    "raftsim.report.report_page",
    "raftsim.report.sweep_page",
)
_COMPILE: Final = """
const [url, target, archive, packages, needed, names] = process.argv.slice(1);
const { loadPyodide } = await import(url);
const python = await loadPyodide({ env: { PYTHONPYCACHEPREFIX: "/cache" } });
for (const [name, path] of Object.entries(JSON.parse(packages))) python.mountNodeFS(`/modules/${name}`, path);
python.mountNodeFS("/target", target);
python.runPython("import sys; sys.path.insert(0, '/modules')");
const { write_archive } = python.pyimport("raftsim.web.static_site.compile_modules");
write_archive(needed, JSON.parse(names), `/target/${archive}`, (text) => console.log(text));
"""


def write_modules(package: Path, directory: Path, progress: Callable[[str], None]) -> None:
    """Run the Pyodide in the npm package `package` to write python.zip into `directory`. Raises Failure."""
    names = sorted(_imported_modules())
    packages = {name: _package_directory(name) for name in _PACKAGES}
    url = (package / "pyodide.mjs").resolve().as_uri()
    data = (str(directory.resolve()), ARCHIVE, json.dumps(packages), _REQUIRED, json.dumps(names))
    command = ("node", "--input-type=module", "--eval", _COMPILE, url, *data)
    with subprocess.Popen(command, stdout=subprocess.PIPE, encoding="utf-8") as compiler:
        for line in compiler.stdout or ():
            progress(line.strip())
    if compiler.returncode:
        raise Failure("-pyodide: Pyodide failed to compile the modules")
    (directory / ARCHIVE).chmod(0o644)  # Pyodide creates the file world-writable


def _imported_modules() -> set[str]:
    """Return every module that the worker may import, including lazy imports.

    Only raftsim's modules are scanned. Modules from other packages load their own dependencies when they're imported.
    """
    modules: set[str] = set()
    pending = list(_ENTRIES)
    while pending:
        name = pending.pop()
        if name not in modules and name not in _EXCLUDED:
            modules.add(name)
            pending += _imports(name)
    return modules


def _imports(name: str) -> Iterator[str]:
    """Yield the modules that a raftsim module imports, including imports inside functions."""
    source = _source(name)
    if source is None:
        return
    for node in ast.walk(ast.parse(source.read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module:
            yield node.module
            for alias in node.names:
                submodule = f"{node.module}.{alias.name}"
                if _source(submodule):
                    yield submodule


def _source(name: str) -> Path | None:
    """Return the source file of a raftsim module, or None for any other name."""
    package, *rest = name.split(".")
    if package != "raftsim":
        return None
    path = Path(raftsim.__file__).parent.joinpath(*rest)
    files = (path.with_suffix(".py"), path / "__init__.py")
    return next((file for file in files if file.is_file()), None)


def _package_directory(package: str) -> str:
    spec = find_spec(package)
    assert spec is not None
    assert spec.submodule_search_locations
    return next(iter(spec.submodule_search_locations))
