"""Generate the tables of steps and faults in the scenario language reference from their definitions."""

from pathlib import Path
from typing import Any

from raftsim.faults.catalog import BACKGROUND_FAULTS, DISK_FAULTS
from raftsim.faults.fault import Needs
from raftsim.faults.parameters import (
    Choice,
    Duration,
    Integer,
    Number,
    Parameter,
    Probability,
    RandomChoice,
    RandomDuration,
)
from raftsim.scenario.language.read_steps import VERBS
from tests.docs.tables import REFERENCE

PAGE = REFERENCE / "scenario-language.md"
NAMES = {"name": "a name", "amount": "a number", "look": "a condition", "server": "a selector"}
TYPES = {"object": "a mapping", "array": "a list", "string": "a string"}


def tables() -> dict[str, list[str]]:
    """Return the lines that follow each table's heading, by heading."""
    bodies = {
        "| Verb | Value | Options | Description |": _step_rows(),
        "| Fault | Additional key | Effect |": _background_rows(),
        "| Key | Value | Effect | Needs files | Live |": _disk_rows(),
    }
    return {
        heading: ["|---" * (heading.count("|") - 1) + "|", *(row.replace("|  |", "| |") for row in rows)]
        for heading, rows in bodies.items()
    }


def _background_rows() -> list[str]:
    rows = []
    for name, kind in BACKGROUND_FAULTS.items():
        keys = "; ".join(f"`{value.key}`: {_describe(value)}" for value in kind.background_parameters().values())
        rows.append(f"| `{name}` | {keys} | {kind.summary()} |")
    return rows


def _disk_rows() -> list[str]:
    rows = []
    for key, kind in DISK_FAULTS.items():
        value = next(map(_describe, kind.parameters().values()), "`true`")
        files, live = ("Yes" if fact else "No" for fact in (kind.needs_files, kind.needs < Needs.SIMULATION))
        rows.append(f"| `{key}` | {value} | {kind.summary()} | {files} | {live} |")
    return rows


def _describe(value: Parameter) -> str:
    match value:
        case Duration():
            return "A duration, or `forever`" if value.may_be_infinite else "A duration"
        case Integer() | Number():
            return f"{value.low:,} to {value.high:,}"
        case Choice():
            return _alternatives([f"`{option}`" for option in value.options])
        case RandomChoice():
            return _alternatives([*(f"`{option}`" for option in value.options), "`{choose: [...]}`"])
    return {Probability: "A fraction", RandomDuration: "A duration, in the same format as `delay`"}[type(value)]


def _step_rows() -> list[str]:
    lines = []
    for name, verb in VERBS.items():
        options = ", ".join(f"`{key}`" for key in sorted(verb.keys))
        forms = [form for form in verb.value.get("anyOf", [verb.value]) if form != {"$ref": "#/$defs/varies"}]
        value = _alternatives(list(dict.fromkeys(map(_form, forms))))
        lines.append(f"| `{name}` | {value} | {options} | {verb.about} |")
    return lines


def write(page: Path = PAGE) -> int:
    """Replace the tables, and return the number of lines that changed."""
    old = page.read_text().splitlines()
    lines = old.copy()
    for heading, rows in tables().items():
        first = lines.index(heading) + 1
        lines[first : lines.index("", first)] = rows
    page.write_text("\n".join(lines) + "\n")
    return len(set(old) ^ set(lines))


def _alternatives(forms: list[str]) -> str:
    text = " or ".join(forms) if len(forms) < 3 else f"{', '.join(forms[:-1])}, or {forms[-1]}"
    return text[0].upper() + text[1:]


def _form(schema: dict[str, Any]) -> str:
    """Describe one form that a step's value can take."""
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        return NAMES.get(name, f"a {name}")
    if "const" in schema:
        return f"`{str(schema['const']).lower()}`"
    if "enum" in schema:
        return f"`{schema['enum'][0]}`" if len(schema["enum"]) == 1 else "a keyword"
    if "anyOf" in schema:
        return _form(schema["anyOf"][0])
    return TYPES[schema["type"]]
