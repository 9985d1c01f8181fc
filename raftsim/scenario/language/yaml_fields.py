"""Reads a YAML document node by node, and reports all mistakes of a file with their lines and columns.

A `Field` is one node. Its methods return the value or raise `Mistake`. A `Block` is a mapping; its `get` and `need`
catch the mistake of one field, note it, and go on with a default, so that reading continues to the end of the file.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from math import isfinite
from typing import Any, TypeVar

from raftsim.agent.formats.yaml import yaml_scalar
from raftsim.scenario.language.problems import Mistake, Problem, did_you_mean

T = TypeVar("T")
D = TypeVar("D")

TIMEOUTS = "x"  # the unit for multiples of the shortest election timeout
DURATION = re.compile(r"(\d+(?:\.\d+)?)(us|ms|s|m|x)")
SECONDS = {"us": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0}
MAX_DURATION_S = 3600.0
NUMBER = re.compile(r"[+-]?\d+")
BITS = {"kbit": 1e3, "mbit": 1e6, "gbit": 1e9}
MAX_NUMBER = 1 << 40  # the limit for counts and sizes
MAX_SHOWN = 40  # characters of a wrong value in its message


class Notes(list[Problem]):
    """The problems of a file. `election_s`: the shortest election timeout, the unit of durations as in `0.5x`."""

    election_s: float = 0.5


@dataclass(frozen=True, slots=True)
class Field:
    """One YAML node and the list that takes its problems."""

    node: Any
    noted: Notes

    def problem(self, text: str) -> Mistake:
        mark = self.node.start_mark
        return Mistake(Problem(mark.line + 1, mark.column + 1, text))

    def note(self, text: str) -> None:
        """Record a problem that does not stop the reading of this field."""
        self.noted.append(self.problem(text).problem)

    @property
    def line(self) -> int:
        return int(self.node.start_mark.line) + 1

    @property
    def word(self) -> str:
        """The text of a scalar, or the YAML of any other node."""
        return str(self.node.value) if self.node.id == "scalar" else self.show()

    @property
    def is_mapping(self) -> bool:
        return isinstance(self.node.value, list) and self.node.id == "mapping"

    @property
    def is_sequence(self) -> bool:
        return isinstance(self.node.value, list) and self.node.id == "sequence"

    @property
    def is_integer(self) -> bool:
        return bool(self.node.id == "scalar" and self._kind == "int" and NUMBER.fullmatch(self.node.value))

    @property
    def _kind(self) -> str:
        return str(self.node.tag).rpartition(":")[2]

    def one_or_more(self) -> list[Field]:
        """The elements of a list, or this field alone."""
        return list(self.items("a list")) if self.is_sequence else [self]

    def block(self, what: str, known: Collection[str], aliases: Mapping[str, str] | None = None) -> Block:
        """This mapping, with the keys in `known`. `aliases`: other words for some of the keys."""
        if not self.is_mapping:
            raise self.problem(f"{what} must be a mapping of {', '.join(sorted(known))}, got {self.show()}")
        entries: dict[str, tuple[Field, Field]] = {}
        for key_node, value_node in self.node.value:
            key = Field(key_node, self.noted)
            name = (aliases or {}).get(key.word, key.word)
            if name not in known:
                key.note(f"{what} has no {name!r}{did_you_mean(name, known)}")
            elif name in entries:
                key.note(f"{name!r} is given twice")
            else:
                entries[name] = key, Field(value_node, self.noted)
        return Block(self, entries)

    def pairs(self, what: str, example: str) -> list[tuple[Field, Field]]:
        """The pairs of this mapping, with any keys. A repeated key is a problem."""
        if not self.is_mapping or not self.node.value:
            raise self.problem(f"{what} must be a mapping such as {example}, got {self.show()}")
        fields = [(Field(key, self.noted), Field(value, self.noted)) for key, value in self.node.value]
        words: set[str] = set()
        for key, _ in fields:
            if key.word in words:
                key.note(f"{key.word!r} is given twice")
            words.add(key.word)
        return fields

    def items(self, what: str) -> Iterator[Field]:
        """The elements of this list."""
        if not self.is_sequence:
            raise self.problem(f"{what} must be a list, got {self.show()}")
        return (Field(node, self.noted) for node in self.node.value)

    def text(self) -> str:
        if self.node.id != "scalar" or self._kind != "str":
            raise self.problem(f"expected text, got {self.show()}")
        return str(self.node.value)

    def boolean(self) -> bool:
        if self.node.id != "scalar" or self._kind != "bool":
            raise self.problem(f"expected true or false, got {self.show()}")
        return str(self.node.value).lower() == "true"

    def integer(self, low: int, high: int) -> int:
        if not self.is_integer:
            raise self.problem(f"expected a whole number, got {self.show()}")
        # int() raises another exception for very long digit strings.
        value = int(self.node.value) if len(self.node.value) < 20 else high + 1
        if not low <= value <= high:
            raise self.problem(f"must be between {low} and {high}, got {self.show()}")
        return value

    def choice(self, options: Collection[str]) -> str:
        word = self.text()
        if word not in options:
            raise self.problem(f"unknown {word!r}{did_you_mean(word, options)}")
        return word

    def duration_s(self) -> float:
        """Seconds, from text as in `150ms`, `5s` or `1.5s`; `2x` is two election timeouts."""
        if self.node.id != "scalar":
            raise self.problem(f"expected a duration such as 150ms or 5s, got {self.show()}")
        match = DURATION.fullmatch(self.node.value)
        if match is None:
            lacks_unit = re.fullmatch(r"\d+(\.\d+)?", self.node.value)
            wish = "a duration needs a unit, such as 150ms or 5s" if lacks_unit else "expected a duration such as 150ms"
            raise self.problem(f"{wish}, got {self.show()}")
        seconds = float(match[1]) * (self.noted.election_s if match[2] == TIMEOUTS else SECONDS[match[2]])
        if not 0 < seconds <= MAX_DURATION_S:
            raise self.problem(f"must be more than 0s and at most {MAX_DURATION_S / 60:g}m, got {self.show()}")
        return seconds

    def durations(self, *, ordered: bool = True) -> tuple[float, float]:
        """Two durations as in `[150ms, 300ms]`. `ordered`: the first must not be longer."""
        values = list(self.items("a pair of durations"))
        if len(values) != 2:
            raise self.problem(f"expected two durations such as [150ms, 300ms], got {self.show()}")
        low, high = (value.duration_s() for value in values)
        if ordered and low > high:
            raise self.problem(f"the first must not be more than the second, got {self.show()}")
        return low, high

    def bytes_per_s(self) -> float:
        """Bytes a second, from a bandwidth in bits as in `20mbit`."""
        text = str(self.node.value) if self.node.id == "scalar" else ""
        match = re.fullmatch(r"(\d{1,6}(?:\.\d{1,6})?)(kbit|mbit|gbit)", text)
        if match is None or not float(match[1]):
            raise self.problem(f"expected a bandwidth such as 20mbit ({', '.join(BITS)} a second), got {self.show()}")
        return float(match[1]) * BITS[match[2]] / 8

    def number(self, low: float, high: float) -> float:
        """A number as in 1.02."""
        text = str(self.node.value) if self.node.id == "scalar" else ""
        value = float(text) if re.fullmatch(r"\d{1,9}(\.\d{1,9})?", text) else -1.0
        if not low <= value <= high:
            raise self.problem(f"expected a number between {low:g} and {high:g}, got {self.show()}")
        return value

    def share(self) -> float:
        """A probability from 0 to 1, or text as in `5%`."""
        text = str(self.node.value) if self.node.id == "scalar" else ""
        match = re.fullmatch(r"(\d+(?:\.\d+)?)(%?)", text)
        value = float(match[1]) / (100 if match[2] else 1) if match else -1.0
        if not 0 <= value <= 1:
            raise self.problem(f"expected a share from 0 to 1, or such as 5%, got {self.show()}")
        return value

    def plain(self) -> Any:
        """The value as plain data, as in JSON."""
        if self.is_mapping:
            return {Field(key, self.noted).word: Field(value, self.noted).plain() for key, value in self.node.value}
        if self.is_sequence:
            return [item.plain() for item in self.items("a list")]
        try:
            value = yaml_scalar(self._kind, str(self.node.value))
        except ValueError:  # also for more digits than Python converts
            raise self.problem(f"expected a number, got {self.show()}") from None
        if isinstance(value, float) and not isfinite(value):
            raise self.problem(f"JSON has no such number: {self.show()}")
        return value

    def show(self) -> str:
        """The value for a message: short and on one line."""
        if self.node.id == "scalar" and self._kind == "str":
            quoted = f'"{self.node.value}"'
        else:
            quoted = self.render() or "nothing"
        return quoted if len(quoted) <= MAX_SHOWN else quoted[:MAX_SHOWN] + "..."

    def render(self) -> str:
        """The value as YAML on one line."""
        return _render(self.node)


def _render(node: Any) -> str:
    if node.id == "mapping":
        return "{" + ", ".join(f"{_render(key)}: {_render(value)}" for key, value in node.value) + "}"
    if node.id == "sequence":
        return "[" + ", ".join(_render(item) for item in node.value) + "]"
    return " ".join(str(node.value).split())


@dataclass(frozen=True, slots=True)
class Block:
    """A mapping with known keys. If a value cannot be read, its problem is noted and the default is used."""

    field: Field
    entries: dict[str, tuple[Field, Field]]

    def __contains__(self, name: str) -> bool:
        return name in self.entries

    def get(self, name: str, read: Callable[[Field], T], default: D) -> T | D:
        entry = self.entries.get(name)
        if entry is None:
            return default
        try:
            return read(entry[1])
        except Mistake as mistake:
            self.field.noted.append(mistake.problem)
            return default

    def need(self, name: str, read: Callable[[Field], T], default: D) -> T | D:
        """As `get`, but a missing key is a problem too."""
        if name not in self.entries:
            self.field.note(f"{name!r} is missing")
        return self.get(name, read, default)
