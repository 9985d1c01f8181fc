"""Convert scenario files to and from plain data.

Functions that modify a document return a new copy and leave the original unchanged.
"""

import json
import re
from collections.abc import Iterable, Iterator
from decimal import Decimal
from typing import Any, Final

from raftsim.scenario.language.durations import SECONDS
from raftsim.scenario.language.read_scenario import KEYS
from raftsim.scenario.language.read_steps import VERBS
from raftsim.scenario.language.saved_format import FORMAT_LINE
from raftsim.scenario.language.standard_verbs import standardize_verbs
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.language.yaml_parser import compose
from raftsim.trace.sentences import printable

Document = dict[str, Any]
Step = dict[str, Any]

# A shrunk scenario no longer corresponds to a section of the paper.
ORDER: Final = tuple(key for key in KEYS if key != "paper")
_PLAIN: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9_./%-]*(?: [A-Za-z0-9_./%()-]+)*")
# YAML wouldn't read these as strings. The pattern also covers dates and numbers such as 1_000 and 0x1f.
_WORDS: Final = re.compile(r"(?i:true|false|null|yes|no|on|off)|[0-9][0-9_.eE+-]*|0[box][0-9a-fA-F_]*")
_FIXED: Final = (1e-9, 1e16)  # numbers in this range are written without an exponent
_UNITS: Final = tuple(sorted(SECONDS.items(), key=lambda unit: unit[1]))


def read(text: str, *, planned: bool = False) -> Any:
    """Parse a whole scenario or a single YAML value into plain data. Raises FieldError if it's invalid.

    A scenario's steps use the standard verbs, even if the text uses synonyms or shorthand. Set `planned` if the steps
    are a maintenance plan.
    """
    root = compose(text)
    if root is None:
        return None
    document = Field(root, Notes())
    if document.is_mapping and any(key.value == "name" for key, _ in root.value):
        standardize_verbs(document, text, planned=planned)
    return document.plain()


def write(document: Document, comment: Iterable[str] = ()) -> str:
    """Format a scenario as YAML, with the lines of `comment` as a header comment."""
    lines = [f"# {printable(line)}".rstrip() for line in comment]
    lines += [FORMAT_LINE] if lines else []
    for key in ORDER:
        value = document.get(key)
        if key == "steps":
            lines += ["steps:", *(line for step in document["steps"] for line in _step(step))]
        elif key in ("always", "expect") and isinstance(value, list):
            lines += [f"{key}:", *(f"  - {flow(condition)}" for condition in value)]
        elif value is not None:
            lines.append(f"{key}: {flow(value)}")
    return "\n".join(lines) + "\n"


def verb_of(step: Step) -> str:
    return next(key for key in step if key in VERBS)


def flow(value: Any) -> str:
    """Format a value as single-line YAML."""
    if isinstance(value, dict):
        return "{" + ", ".join(f"{flow(key)}: {flow(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(flow, value)) + "]"
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float) and _FIXED[0] <= abs(value) < _FIXED[1]:
        return format(Decimal(repr(value)), "f")
    if isinstance(value, str) and (not _PLAIN.fullmatch(value) or _WORDS.fullmatch(value)):
        return _quoted(value)
    return str(value)


def _quoted(text: str) -> str:
    """Double-quote a string, escaping the control characters that YAML rejects or treats as line breaks."""
    return "".join(_escaped(char) for char in json.dumps(text, ensure_ascii=False))


def _escaped(char: str) -> str:
    if char.isprintable():
        return char
    if ord(char) <= 0xFFFF:
        return f"\\u{ord(char):04x}"
    return f"\\U{ord(char):08x}"


def duration(seconds: float) -> str:
    """Format a duration such as `150ms`.

    The result is accurate to the microsecond and uses the largest unit that needs at most 3 decimal places.
    """
    micros = max(1, round(seconds * 1e6))
    for unit, size in reversed(_UNITS):
        amount = micros / round(size * 1e6)
        if unit != "m" and amount >= 1 and amount == round(amount, 3):
            return f"{amount:.3f}".rstrip("0").removesuffix(".") + unit
    return f"{micros}us"


def scalars(value: Any) -> Iterator[Any]:
    """Yield every scalar in a value, including mapping keys."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield key
            yield from scalars(item)
    elif isinstance(value, list):
        for item in value:
            yield from scalars(item)
    else:
        yield value


def with_steps(document: Document, steps: Iterable[Step]) -> Document:
    """Return a copy of the document with only the given steps.

    Any step or condition that uses a name is dropped if no remaining step binds that name.
    """
    all_names = {step["as"] for step in document["steps"] if "as" in step}
    bound: set[str] = set()
    remaining = []
    for step in steps:
        without_binding = {key: value for key, value in step.items() if key != "as"}
        used = {word for word in scalars(without_binding) if word in all_names}
        if used <= bound:
            remaining.append(step)
            if "as" in step:
                bound.add(step["as"])
    unbound = all_names - bound
    shorter = {**document, "steps": remaining}
    expect = document.get("expect", [])
    conditions = [
        condition
        for condition in (expect if isinstance(expect, list) else [expect])
        if not unbound & set(scalars(condition))
    ]
    return _set(shorter, "expect", conditions)


def _set(document: Document, key: str, value: Any) -> Document:
    """Return a copy of the document with `key` set to `value`, or without `key` if the value is empty."""
    rest = {name: item for name, item in document.items() if name != key}
    return {**rest, key: value} if value else rest


def _step(step: Step) -> Iterator[str]:
    verb = verb_of(step)
    yield f"  - {verb}: {flow(step[verb])}"
    yield from (f"    {key}: {flow(value)}" for key, value in step.items() if key != verb)
