"""Compiled modules avoid constructs that behave differently under mypyc."""

import ast
import importlib
import sys
from collections.abc import Iterator
from typing import Protocol

import pytest

from raftsim.bughunt.explore.invariants import History
from raftsim.bughunt.explore.server_transitions import ServerSummary
from raftsim.check import Operation
from raftsim.check.expected_state import ExpectedServer
from raftsim.compiled.modules import SOURCES, compiled_files
from raftsim.faults.interception import Intercept
from raftsim.raft.config import Config
from raftsim.raft.log import Entry, HardState
from raftsim.raft.progress import Progress
from raftsim.server.membership_planner import PlannedChange
from raftsim.server.pending_requests import Job
from raftsim.server.requests import Command, Query
from raftsim.sim.host import Host

# Objects that are compared by identity. Compiled code copies a tuple whenever it's passed.
IDENTITY = {
    "first is entry": Entry,
    "raft.hard is not raft.durable.written": HardState,
    "self._in_progress is change": PlannedChange,
    "trips.progress is not progress": Progress,
    "config is self._last_config": Config,
    "job is self._first_in_line": Job,
    "request is self._relayed": Command,
    "received.job.request is not query": Query,
    "current is not node": ExpectedServer,
    "dst is not src": Host,
    "each.aim is kept": Intercept,
    "checked is not history": History,
    "other is not summary": ServerSummary,
    "(header := next(objects, None)) is _PAUSE": object,
    "first is not operation": Operation,
    "group[other] is not group[first]": set,
    "plain is _PAUSE": object,
    "plain is not _PAUSE": object,
}
SIMPLE = (None, True, False)


def unsupported_constructs(source: str) -> Iterator[str]:
    """The places in a source that behave differently when they are compiled."""
    for node in ast.walk(ast.parse(source)):
        text = ast.unparse(node)
        if isinstance(node, ast.Compare) and any(isinstance(op, ast.Is | ast.IsNot) for op in node.ops):
            last = node.comparators[-1]
            is_simple = isinstance(last, ast.Constant) and last.value in SIMPLE
            if not (is_simple or text.startswith("type(") or text in IDENTITY):
                yield f"identity, which tuples do not keep: {text}"
        elif isinstance(node, ast.Call) and ast.unparse(node.func) == "isinstance" and text.endswith(RUNTIME_PROTOCOLS):
            yield f"isinstance with a protocol, which is always false: {text}"
        elif isinstance(node, ast.MatchAs) and node.pattern is not None:
            yield f"a pattern with 'as', which loses its value: {text}"
        elif isinstance(node, ast.AnnAssign) and node.value is not None and "unpackb(" in ast.unparse(node.value):
            if ast.unparse(node.annotation) not in ("Any", "object"):
                yield f"a type for unchecked data, which raises TypeError for any other: {text}"
        elif isinstance(node, ast.Attribute) and node.attr in ("__slots__", "__dict__"):
            yield f"an attribute that compiled classes do not have: {text}"
        elif isinstance(node, ast.ClassDef):
            methods = {method.name for method in node.body if isinstance(method, ast.FunctionDef)}
            for line in node.body:
                if isinstance(line, ast.Assign) and ast.unparse(line.value) in methods:
                    yield f"a second name for a method, which breaks calls: {ast.unparse(line)}"
                elif isinstance(line, ast.Assign) and ast.unparse(line.targets[0]) != "__slots__":
                    yield f"a value without ClassVar, which the class itself does not have: {ast.unparse(line)}"


def runtime_protocols() -> Iterator[str]:
    for path in SOURCES.rglob("*.py"):
        source = path.read_text(encoding="utf-8")
        if "@runtime_checkable" in source:
            for node in ast.walk(ast.parse(source)):
                if isinstance(node, ast.ClassDef) and "runtime_checkable" in map(ast.unparse, node.decorator_list):
                    yield f" {node.name})"


RUNTIME_PROTOCOLS = tuple(runtime_protocols())


def test_compiled_modules_avoid_unsupported_constructs() -> None:
    found = {path: [*unsupported_constructs((SOURCES / path).read_text(encoding="utf-8"))] for path in compiled_files()}
    assert {path: some for path, some in found.items() if some} == {}


def test_swarm_has_no_interpreted_subclass_of_a_compiled_class() -> None:
    """Such a class can be defined, but creating an instance raises TypeError."""
    importlib.import_module("raftsim.bughunt.swarm.swarm_run")
    compiled = {f"raftsim.{str(path).removesuffix('.py').replace('/', '.')}" for path in compiled_files()}
    interpreted = {
        f"{subclass.__module__}.{subclass.__name__}"
        for name in compiled & sys.modules.keys()
        for base in vars(sys.modules[name]).values()
        if isinstance(base, type) and base.__module__ == name and Protocol not in base.__bases__
        for subclass in type.__subclasses__(base)
        if subclass.__module__.startswith(("raftsim.storm.", "raftsim.bughunt.swarm."))
        and subclass.__module__ not in compiled
    }
    assert not interpreted


def test_types_compared_by_identity_are_not_tuples() -> None:
    assert not any(issubclass(kind, tuple) for kind in IDENTITY.values())


@pytest.mark.parametrize(
    "source",
    [
        "found = one is other",
        "found = isinstance(machine, Leasing)",
        "match found:\n    case 'a' | 'b' as kind: pass",
        "command: tuple[int, ...] = msgpack.unpackb(data)",
        "names = Settings.__slots__",
        "class A:\n    name = 'a'",
        "class A:\n    def one(self): ...\n    two = one",
    ],
)
def test_unsupported_construct_is_detected(source: str) -> None:
    assert len([*unsupported_constructs(source)]) == 1


@pytest.mark.parametrize("source", ["found = one is None", "found = type(one) is int", "isinstance(machine, Machine)"])
def test_ordinary_code_passes(source: str) -> None:
    assert not [*unsupported_constructs(source)]
