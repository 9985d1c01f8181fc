"""The package raft does no I/O, reads no clock and draws no random numbers; its files and functions stay short."""

import ast
import re
from pathlib import Path

import pytest

import raftsim.raft
from raftsim.raft.raft import HANDLERS

PACKAGE = Path(raftsim.raft.__file__).parent
FILES = sorted(PACKAGE.rglob("*.py"))
TREES = {path.name: ast.parse(path.read_text()) for path in FILES}
ALLOWED = {"typing", "dataclasses", "collections", "collections.abc", "enum", "math", "random"}

each_file = pytest.mark.parametrize("name", TREES)


def imports(tree: ast.Module) -> list[tuple[str, list[str]]]:
    """(module, names taken from it; [] for the module itself)."""
    found = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            found += [(alias.name, list[str]()) for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            assert node.level == 0, "a relative import"
            found.append((node.module or "", [alias.name for alias in node.names]))
    return found


def test_all_files_are_checked() -> None:
    assert {"raft.py", "election.py", "replication.py", "membership.py", "reads.py", "log.py"} <= TREES.keys()


@each_file
def test_only_pure_modules_are_imported(name: str) -> None:
    forbidden = {
        module
        for module, _ in imports(TREES[name])
        if module not in ALLOWED and module != "raftsim.raft" and not module.startswith("raftsim.raft.")
    }
    assert not forbidden


@each_file
def test_random_generator_is_injected(name: str) -> None:
    """The package only imports the type Random. Its own generator would not depend on the seed of the simulation."""
    for module, names in imports(TREES[name]):
        assert module != "random" or names == ["Random"]
    calls = [node.func for node in ast.walk(TREES[name]) if isinstance(node, ast.Call)]
    assert "Random" not in {call.id for call in calls if isinstance(call, ast.Name)}


@each_file
def test_impure_builtins_are_not_used(name: str) -> None:
    called = {node.id for node in ast.walk(TREES[name]) if isinstance(node, ast.Name)}
    assert not called & {"open", "print", "input", "exec", "eval", "__import__", "id_", "hash", "globals"}


@each_file
def test_messages_are_dispatched_only_by_handler_table(name: str) -> None:
    asked = []
    for node in ast.walk(TREES[name]):
        match node:
            case ast.MatchClass(cls=types) | ast.Call(func=ast.Name("isinstance"), args=[_, types]):
                asked.append(types)
            case ast.Compare(left=ast.Call(func=ast.Name("type")), comparators=[types]):
                asked.append(types)
    names = {word for types in asked for word in re.findall(r"\w+", ast.unparse(types))}
    assert not names & {message.__name__ for message in HANDLERS}
