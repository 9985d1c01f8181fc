"""The table of steps in the reference of the scenario language, from the rows of the language itself."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from raftsim.scenario.language.read_steps import VERBS
from tests.docs.tables import REFERENCE

PAGE = REFERENCE / "scenario-language.md"
HEADING = "| Verb | Value | Beside it | What it does |"
NAMES = {"name": "a name", "amount": "a number", "look": "a condition", "server": "a selector"}
TYPES = {"object": "a mapping", "array": "a list", "string": "a text"}


def rows() -> list[str]:
    """The lines of the table below its heading."""
    lines = ["|---|---|---|---|"]
    for name, verb in VERBS.items():
        beside = ", ".join(f"`{key}`" for key in sorted(verb.keys))
        forms = [form for form in verb.value.get("anyOf", [verb.value]) if form != {"$ref": "#/$defs/varies"}]
        value = " or ".join(dict.fromkeys(map(_form, forms)))
        lines.append(f"| `{name}` | {value} | {beside} | {verb.about} |".replace("|  |", "| |"))
    return lines


def write(page: Path = PAGE) -> int:
    """Replace the table if it differs. Returns the number of different lines."""
    lines = page.read_text().splitlines()
    first = lines.index(HEADING) + 1
    last = first + next(count for count, line in enumerate(lines[first:]) if not line.startswith("|"))
    old, new = lines[first:last], rows()
    page.write_text("\n".join([*lines[:first], *new, *lines[last:]]) + "\n")
    return len(set(old) ^ set(new))


def _form(schema: dict[str, Any]) -> str:
    """One form of a value in words."""
    if "$ref" in schema:
        name = schema["$ref"].rpartition("/")[2]
        return NAMES.get(name, f"a {name}")
    if "const" in schema:
        return f"`{str(schema['const']).lower()}`"
    if "enum" in schema:
        return f"`{schema['enum'][0]}`" if len(schema["enum"]) == 1 else "a word"
    if "anyOf" in schema:
        return _form(schema["anyOf"][0])
    return TYPES[schema["type"]]
