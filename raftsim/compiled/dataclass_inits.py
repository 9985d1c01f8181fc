"""Adds explicit `__init__` methods to the dataclasses in the sources that mypyc compiles.

`dataclass` generates `__init__` at import time, so the method would stay interpreted and run even slower than it does
in pure Python.
"""

import ast
from typing import Final, NamedTuple

_EMPTY: Final = {"list": "[]", "dict": "{}"}


class _Init(NamedTuple):
    parameters: list[str]
    assignments: list[tuple[str, str, str]]  # each field's name, its annotation if mypy needs one, and its value


def with_written_inits(source: str) -> str:
    """Return `source` with an explicit `__init__` added to each simple dataclass.

    Dataclasses are skipped if they have a base class, type parameters, keyword-only fields, or their own `__init__`.
    """
    lines = source.split("\n")
    classes = [node for node in ast.parse(source).body if isinstance(node, ast.ClassDef) and _is_plain_dataclass(node)]
    for definition in reversed(classes):
        init = _init_of(definition)
        if init is None or not init.parameters:
            continue
        end = max(node.end_lineno or 0 for node in definition.body if isinstance(node, ast.AnnAssign))
        is_frozen = (_options_of(definition) or {}).get("frozen")
        body = [
            f'object.__setattr__(self, "{name}", {value})' if is_frozen else f"self.{name}{annotation} = {value}"
            for name, annotation, value in init.assignments
        ]
        if _has_method(definition, "__post_init__"):
            body.append("self.__post_init__()")
        signature = f"    def __init__(self, {', '.join(init.parameters)}) -> None:"
        lines[end:end] = ["", signature, *(f"        {line}" for line in body)]
    return "\n".join(lines)


def _is_plain_dataclass(definition: ast.ClassDef) -> bool:
    if definition.bases or definition.type_params or _has_method(definition, "__init__"):
        return False
    options = _options_of(definition)
    return options is not None and not options.get("kw_only") and options.get("init") is not False


def _options_of(definition: ast.ClassDef) -> dict[str | None, object] | None:
    """Return the arguments of the `dataclass` decorator, or None if the class doesn't have it."""
    for decorator in definition.decorator_list:
        call = decorator if isinstance(decorator, ast.Call) else None
        name = call.func if call else decorator
        if isinstance(name, ast.Name) and name.id == "dataclass":
            keywords = call.keywords if call else []
            return {option.arg: getattr(option.value, "value", None) for option in keywords}
    return None


def _has_method(definition: ast.ClassDef, name: str) -> bool:
    return any(isinstance(node, ast.FunctionDef) and node.name == name for node in definition.body)


def _init_of(definition: ast.ClassDef) -> _Init | None:
    init = _Init([], [])
    for node in definition.body:
        if not isinstance(node, ast.AnnAssign) or not isinstance(node.target, ast.Name):
            continue
        name = node.target.id
        annotation = ast.unparse(node.annotation)
        value = node.value
        if annotation.startswith("ClassVar"):
            continue
        if annotation.startswith(("InitVar", "KW_ONLY")):
            return None
        if isinstance(value, ast.Call) and getattr(value.func, "id", "") == "field":
            options = {option.arg: option.value for option in value.keywords if option.arg not in ("compare", "repr")}
            if options.keys() == {"init"} and ast.unparse(options["init"]) == "False":
                continue
            if len(options) != 1 or not options.keys() <= {"default", "default_factory"}:
                return None
            if "default_factory" in options:
                factory = ast.unparse(options["default_factory"])
                init.parameters.append(f"{name}: {annotation} | None = None")
                empty = _EMPTY.get(factory, f"({factory})()")
                init.assignments.append((name, f": {annotation}", f"{empty} if {name} is None else {name}"))
                continue
            value = options["default"]
        init.parameters.append(f"{name}: {annotation}" + ("" if value is None else f" = {ast.unparse(value)}"))
        init.assignments.append((name, "", name))
    return init
