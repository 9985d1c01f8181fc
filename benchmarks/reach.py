"""Count the functions in each package that the agent tier's swarm calls, for `python -m benchmarks.tiers -reach`."""

import ast
from collections.abc import Iterator, Sequence
from cProfile import Profile
from pathlib import Path
from types import CodeType
from typing import Final

from benchmarks.report import Cells, Row, progress
from raftsim.bughunt.agent_swarm.agent_run import execute, generate
from raftsim.compiled.modules import SOURCES

PACKAGES: Final = ("raft", "machine", "server", "network", "client", "http", "agent")

Location = tuple[Path, int]  # a function's file and first line


def measure_reach(seeds: range) -> list[Row]:
    """Return a row for each package. Its `missed` lists the functions that no seed called."""
    with Profile(subcalls=False, builtins=False) as profile:
        for seed in seeds:
            progress(f"seed {seed}: {execute(generate(seed)).verdict}")
    codes = (entry.code for entry in profile.getstats())
    called = {(Path(code.co_filename), code.co_firstlineno) for code in codes if isinstance(code, CodeType)}
    rows = []
    for package in PACKAGES:
        names = dict(_functions(package))
        missed = [name for location, name in names.items() if location not in called]
        rows.append({"package": package, "functions": len(names), "called": len(names) - len(missed), "missed": missed})
    return rows


def _functions(package: str) -> Iterator[tuple[Location, str]]:
    for path in sorted((SOURCES / package).rglob("*.py")):
        for node in ast.walk(ast.parse(path.read_bytes())):
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef) and not _is_empty(node.body):
                first_line = node.decorator_list[0].lineno if node.decorator_list else node.lineno
                yield (path, first_line), f"{path.relative_to(SOURCES).as_posix()}:{node.name}"


def _is_empty(body: Sequence[ast.stmt]) -> bool:
    """Return whether a body has only a docstring or `...`, as in a protocol's methods."""
    return all(isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant) for statement in body)


def reach_table(rows: Sequence[Row]) -> Cells:
    cells = [["package", "functions", "called", "share"]]
    for row in rows:
        functions, called = row["functions"], row["called"]
        cells.append([f"`{row['package']}/`", str(functions), str(called), f"{called / functions:.0%}"])
    return cells
