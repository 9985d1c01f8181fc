"""Finds the methods of a stateful test that take the state machine, but lack `@on_every_replica` and have no caller.

This reads the source instead of watching calls, because a helper's caller may not run in every test.
"""

import ast
import inspect
import re
import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from types import FunctionType, ModuleType
from typing import Final, NamedTuple

from raftsim.machine.user_errors import is_users_module
from raftsim.testing.replica_invariants import is_replica_invariant

_PARAMETER_NAMES: Final = ("machine", "replica", "state")


class _Shape(NamedTuple):
    """The names by which a test's source may refer to a state machine."""

    modules: frozenset[str]
    classes: frozenset[str]
    attributes: frozenset[str]


def unmarked_invariants(test: type, machine: object) -> list[str]:
    """Return a message for each such method. `machine` is an instance of the user's class."""
    bases = type(machine).__mro__[:-1]
    modules, classes = frozenset(cls.__module__ for cls in bases), frozenset(cls.__name__ for cls in bases)
    attributes = frozenset(name for name in dir(machine) if not name.startswith("__"))
    return [
        f"{name} never runs, because nothing calls it. Add @on_every_replica to check the state machine with it"
        for name in _uncalled(test, _Shape(modules, classes, attributes))
    ]


@lru_cache(maxsize=16)
def _uncalled(test: type, shape: _Shape) -> list[str]:
    module = sys.modules.get(test.__module__)
    if module is None or (tree := _parsed(module)) is None:
        return []
    # A decorated function's code starts before its `def`, so it has no match here. Its decorator may call it.
    definitions = {(node.name, node.lineno): node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)}
    candidates = {
        name: definition
        for name, method in _plain_methods(test)
        if (definition := definitions.get((name, method.__code__.co_firstlineno))) and _is_check(definition, shape)
    }
    if not candidates:
        return []
    others = (other for other in _related_modules(test, module) if other.__name__ not in shape.modules)
    trees = [tree, *filter(None, map(_parsed, others))]
    return [name for name, method in candidates.items() if not any(_may_call(each, method, shape) for each in trees)]


def _plain_methods(test: type) -> Iterator[tuple[str, FunctionType]]:
    """Omit the methods from other modules, whose callers may be tests that aren't loaded, and the overridden hooks."""
    hooks = {name for cls in test.__mro__ if not is_users_module(cls.__module__) for name in dir(cls)}
    for name, method in inspect.getmembers_static(test, inspect.isfunction):
        if method.__module__ == test.__module__ and name not in hooks and not is_replica_invariant(method):
            yield name, method


def _is_check(method: ast.FunctionDef, shape: _Shape) -> bool:
    """Return whether the method could be an `on_every_replica` method that does something."""
    parameters = _parameters(method)
    if len(parameters) < 2 or len(parameters) - len(method.args.defaults) > 2:
        return False
    owner, machine = parameters[:2]
    nodes = [node for statement in method.body for node in ast.walk(statement)]
    reads = {(ast.unparse(node.value), node.attr) for node in nodes if isinstance(node, ast.Attribute)}
    is_used = any(isinstance(node, ast.Name) and node.id == machine.arg for node in nodes)
    if not is_used or (owner.arg, "cluster") in reads:
        return False
    if machine.annotation is not None and ast.unparse(machine.annotation) not in ("Any", "object"):
        # This accepts `Bank`, `"bank.Bank"`, and `Store[int]`, but not `list[Bank]`.
        return re.split(r"[\[ ]", ast.unparse(machine.annotation).strip("'"))[0].rpartition(".")[2] in shape.classes
    is_named_so = machine.arg in (*_PARAMETER_NAMES, *map(str.lower, shape.classes))
    return is_named_so or any((machine.arg, attribute) in reads for attribute in shape.attributes)


def _parameters(method: ast.FunctionDef) -> list[ast.arg]:
    return [*method.args.posonlyargs, *method.args.args]


def _may_call(tree: ast.Module, method: ast.FunctionDef, shape: _Shape) -> bool:
    # The state machine or the cluster may have an attribute with the same name.
    other_owners = {*shape.classes, _parameters(method)[1].arg, "cluster", "self.cluster"}
    machines = (node for node in ast.walk(tree) if isinstance(node, ast.ClassDef) and node.name in shape.classes)
    ignored = {node for definition in (method, *machines) for node in ast.walk(definition)}
    for node in ast.walk(tree):
        match node:
            case ast.Attribute(attr=method.name, value=owner) if ast.unparse(owner) not in other_owners:
                pass
            case ast.Name(id=method.name, ctx=ast.Load()) | ast.Constant(value=method.name):
                pass
            case ast.Call(func=ast.Name(id="getattr"), args=[_, name, *_]) if not isinstance(name, ast.Constant):
                pass
            case _:
                continue
        if node not in ignored:
            return True
    return False


def _related_modules(test: type, module: ModuleType) -> set[ModuleType]:
    """Return the project's other modules that define the test's base classes, or that its module imports from."""
    kinds = type | FunctionType | ModuleType
    values = [value for value in (*test.__mro__, *vars(module).values()) if issubclass(type(value), kinds)]
    return {
        other
        for other in map(inspect.getmodule, values)
        if other is not None and other is not module and is_users_module(other.__name__)
        if "site-packages" not in (getattr(other, "__file__", None) or "")
    }


def _parsed(module: ModuleType) -> ast.Module | None:
    with suppress(OSError, SyntaxError, TypeError):  # The source may be missing, or may have changed.
        return ast.parse(inspect.getsource(module))
    return None
