"""Generate the table of steps in the scenario language reference from the step definitions."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from raftsim.scenario.language.read_steps import VERBS
from tests.docs.tables import REFERENCE

PAGE = REFERENCE / "scenario-language.md"
HEADING = "| Verb | Value | Options | Description |"
NAMES = {"name": "a name", "amount": "a number", "look": "a condition", "server": "a selector"}
TYPES = {"object": "a mapping", "array": "a list", "string": "a string"}


def rows() -> list[str]:
    """Return the lines of the table that follow its heading."""
    lines = ["|---|---|---|---|"]
    for name, verb in VERBS.items():
        options = ", ".join(f"`{key}`" for key in sorted(verb.keys))
        forms = [form for form in verb.value.get("anyOf", [verb.value]) if form != {"$ref": "#/$defs/varies"}]
        value = _alternatives(list(dict.fromkeys(map(_form, forms))))
        lines.append(f"| `{name}` | {value} | {options} | {verb.about} |".replace("|  |", "| |"))
    return lines


def write(page: Path = PAGE) -> int:
    """Replace the table, and return the number of lines that changed."""
    lines = page.read_text().splitlines()
    first = lines.index(HEADING) + 1
    last = first + next(count for count, line in enumerate(lines[first:]) if not line.startswith("|"))
    old, new = lines[first:last], rows()
    page.write_text("\n".join([*lines[:first], *new, *lines[last:]]) + "\n")
    return len(set(old) ^ set(new))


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
