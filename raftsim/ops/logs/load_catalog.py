"""Load and validate the catalogs. `catalog.py` describes their format."""

import re
import tomllib
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from functools import cache
from importlib.resources import files
from importlib.resources.abc import Traversable
from typing import Any, Final

from raftsim.ops.logs.catalog import Catalog, KnownCause, Message, Role, StepTemplate, Subject
from raftsim.ops.logs.inner_errors import ErrorClass
from raftsim.ops.why.findings import Cause, Confidence, Step
from raftsim.products.log_catalogs import catalog_directories, catalog_files

Table = dict[str, Any]

_GENERIC_FILES: Final = ("causes.toml", "timeline_causes.toml")
_MIN_LITERAL_CHARS: Final = 8
_REQUIRED_KEYS: Final = {Role.CAUSE: ("cause", "confidence"), Role.SYMPTOM: ("activity",), Role.NOISE: ("note",)}
_OPTIONAL_KEYS: Final = ("errors", "subject", "ended_by", "class", "activity", "note")
# One element of a regular expression: an escape, a character class, a repetition count, or a single character.
_REGEX_TOKEN: Final = re.compile(r"\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|\{\d*,?\d*\}|.", re.DOTALL)


class BadCatalog(ValueError):
    """Raised for an invalid catalog. The message identifies the file and the entry."""


@cache
def catalog_for(product: str) -> Catalog:
    """Return a product's catalog, including the shared entries. An unknown product gets every product's messages."""
    parts = [_directory_catalog(directory) for directory in catalog_directories(product)]
    generic = _generic_catalog()
    # One product's advice must not replace the generic advice when the product is unknown.
    catalog = _merge([*parts, generic])
    if not product:
        catalog = Catalog(
            catalog.messages, {**catalog.causes, **generic.causes}, {**catalog.repairs, **generic.repairs}
        )
    check_references(catalog)
    return catalog


@cache
def _directory_catalog(directory: str) -> Catalog:
    return _read_files(catalog_files(directory), is_generic=False)


@cache
def _generic_catalog() -> Catalog:
    return _read_files([files(__package__) / name for name in _GENERIC_FILES], is_generic=True)


def _read_files(paths: Iterable[Traversable], *, is_generic: bool) -> Catalog:
    return _merge([parse_catalog(path.read_text(encoding="utf-8"), str(path), is_generic=is_generic) for path in paths])


def _merge(parts: list[Catalog]) -> Catalog:
    """Combine catalogs. Earlier ones take precedence."""
    return Catalog(
        messages=tuple(message for part in parts for message in part.messages),
        causes={name: cause for part in reversed(parts) for name, cause in part.causes.items()},
        repairs={name: steps for part in reversed(parts) for name, steps in part.repairs.items()},
    )


def check_references(catalog: Catalog) -> None:
    """Raise BadCatalog if an entry refers to a cause or a repair that isn't defined."""
    for message in catalog.messages:
        if message.cause and message.cause not in catalog.causes:
            raise BadCatalog(f"message {message.pattern.pattern!r}: unknown cause {message.cause!r}")
    for cause in catalog.causes.values():
        for step in cause.steps:
            if isinstance(step, str) and step not in catalog.repairs:
                raise BadCatalog(f"cause {cause.id}: unknown repair {step!r}")


def parse_catalog(text: str, source: str, *, is_generic: bool = False) -> Catalog:
    """Parse one file. `source` identifies it in errors."""
    with _reading(source):
        document = tomllib.loads(text)
        _check_keys(document, required=(), optional=("message", "cause", "repair"))
    messages, causes, repairs = [], {}, {}
    for row in document.get("message", ()):
        with _reading(f"{source}: message {row.get('pattern')!r}"):
            messages.append(_message(row))
    for name, row in document.get("cause", {}).items():
        with _reading(f"{source}: cause {name}"):
            causes[name] = _cause(name, row, is_generic)
    for name, row in document.get("repair", {}).items():
        with _reading(f"{source}: repair {name}"):
            _check_keys(row, required=("steps",), optional=())
            repairs[name] = tuple(_step(step, is_generic) for step in row["steps"])
    return Catalog(tuple(messages), causes, repairs)


@contextmanager
def _reading(place: str) -> Iterator[None]:
    try:
        yield
    except (ValueError, re.error) as error:
        raise BadCatalog(f"{place}: {error}") from None


def _check_keys(row: Table, *, required: Collection[str], optional: Collection[str]) -> None:
    if missing := [key for key in required if key not in row]:
        raise ValueError(f"missing key {missing[0]!r}")
    if unknown := [key for key in row if key not in required and key not in optional]:
        raise ValueError(f"unknown key {unknown[0]!r}")


def _message(row: Table) -> Message:
    role = Role(row.get("role", ""))
    _check_keys(row, required=("pattern", "role", *_REQUIRED_KEYS[role]), optional=_OPTIONAL_KEYS)
    literal = longest_literal(row["pattern"])
    if len(literal) < _MIN_LITERAL_CHARS:
        raise ValueError(f"the pattern needs {_MIN_LITERAL_CHARS} literal characters in a row, outside any group")
    ended_by = re.compile(row["ended_by"], re.IGNORECASE) if "ended_by" in row else None
    if ended_by and not all(required_literals(ended_by.pattern)):
        raise ValueError("each alternative in ended_by needs literal text outside any group")
    return Message(
        pattern=re.compile(row["pattern"], re.IGNORECASE),
        literal=literal,
        role=role,
        cause=row.get("cause", ""),
        confidence=Confidence(row.get("confidence", Confidence.SYMPTOM)),
        errors=frozenset(map(ErrorClass, row.get("errors", ()))),
        subject=Subject(row.get("subject", Subject.SELF)),
        activity=row.get("activity", ""),
        category=Cause(row["class"]) if "class" in row else None,
        note=row.get("note", ""),
        ended_by=ended_by,
    )


def _cause(name: str, row: Table, is_generic: bool) -> KnownCause:
    _check_keys(row, required=("class", "summary"), optional=("peripheral", "details", "steps", "scenario", "cluster"))
    steps = [row["steps"]] if isinstance(row.get("steps"), str) else row.get("steps", ())
    return KnownCause(
        id=name,
        category=Cause(row["class"]),
        summary=row["summary"],
        is_peripheral=row.get("peripheral", False),
        details=tuple(row.get("details", ())),
        steps=tuple(step if isinstance(step, str) else _step(step, is_generic) for step in steps),
        scenario=row.get("scenario", ""),
        cluster=row.get("cluster", {}),
    )


def _step(row: Table, is_generic: bool) -> StepTemplate:
    _check_keys(
        row, required=("description",), optional=("command", "destructive", "condition", "distributions", "procedure")
    )
    step = Step(row["description"], row.get("command", ""), row.get("destructive", False), row.get("condition", ""))
    distributions = tuple(row["distributions"]) if "distributions" in row else None
    return StepTemplate(step, distributions, tuple(row.get("procedure", ())), is_generic)


def required_literals(pattern: str) -> list[str]:
    """Return the longest literal text in each top-level alternative of a regular expression."""
    alternatives, depth = [""], 0
    for token in _REGEX_TOKEN.findall(pattern):
        depth += (token == "(") - (token == ")")
        if token == "|" and not depth:
            alternatives.append("")
        else:
            alternatives[-1] += token
    return [longest_literal(alternative) for alternative in alternatives]


def longest_literal(pattern: str) -> str:
    """Return the longest text that every match of a regular expression contains, in lowercase. Groups are skipped."""
    runs, depth = [""], 0
    for token in _REGEX_TOKEN.findall(pattern):
        depth += (token == "(") - (token == ")")
        if depth:
            runs.append("")
        elif token == "|":
            return ""
        elif token in "?*" or (token.startswith("{") and len(token) > 1):
            runs[-1] = runs[-1][:-1]  # The previous character is optional.
            runs.append("")
        elif token.startswith("\\") and not token[1].isalnum():
            runs[-1] += token[1]
        elif len(token) == 1 and token not in ".+^$)":
            runs[-1] += token
        else:
            runs.append("")
    return max(runs, key=len).lower()
