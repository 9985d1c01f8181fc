"""Read a YAML document node by node, collecting every error along with its line and column.

A `Field` wraps one node. Its methods either return the parsed value or raise `FieldError`. A `Block` wraps a mapping.
Its `get` and `require` methods catch a field's error, record it, and return a default, so that parsing can continue to
the end of the file.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from decimal import Decimal
from math import isfinite
from typing import Any

from raftsim.agent.formats.yaml import yaml_scalar
from raftsim.base.input.error_list import is_full
from raftsim.base.quoting import MAX_MESSAGE_CHARS, one_line, quoted
from raftsim.scenario.language.durations import BARE_SECONDS, ELECTION_TIMEOUTS, parse_seconds
from raftsim.scenario.language.problems import FieldError, Problem, did_you_mean
from raftsim.scenario.model.scenario_model import DEFAULT_WITHIN_S

PYTHON_TAG = "python:"  # prefixes the tag of a number that comes from Python instead of a file
MAX_DURATION_S = 3600.0
NUMBER = re.compile(r"[+-]?\d+")
BITS = {"kbit": 1e3, "mbit": 1e6, "gbit": 1e9}
MAX_NUMBER = 1 << 40  # upper limit for counts and sizes
MAX_SHOWN = 40  # maximum number of characters to quote from an invalid value


class Notes(list[Problem]):
    """The problems found in a file.

    `election_s` is the minimum election timeout, which is the unit for durations such as `0.5x`.
    """

    election_s: float = 0.5
    within_s: float = DEFAULT_WITHIN_S  # the timeout for a step that doesn't set `within`


@dataclass(slots=True)  # A step needs a dozen of these, and a frozen one takes three times as long to create.
class Field:
    """A YAML node, paired with the list that collects its problems."""

    node: Any
    problems: Notes
    elsewhere: Mapping[str, str] | None = None

    def with_misplaced(self, elsewhere: Mapping[str, str]) -> Field:
        """Return a copy whose `block` reports where these keys belong. See `did_you_mean`."""
        return Field(self.node, self.problems, elsewhere)

    def problem(self, text: str) -> FieldError:
        mark = self.node.start_mark
        return FieldError(Problem(mark.line + 1, mark.column + 1, one_line(text, MAX_MESSAGE_CHARS)))

    def note(self, text: str) -> None:
        """Record a problem without aborting the parsing of this field."""
        self.problems.append(self.problem(text).problem)

    def hint(self, word: str, known: Collection[str], elsewhere: Mapping[str, str] | None = None) -> str:
        """Return the result of `did_you_mean`, or "" if the file already has too many problems to show."""
        return "" if is_full(self.problems) else did_you_mean(word, known, elsewhere)

    @property
    def line(self) -> int:
        return int(self.node.start_mark.line) + 1

    @property
    def word(self) -> str:
        """The text of a scalar, or the YAML representation of any other node."""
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
        """Return the elements of a list, or this field wrapped in a list."""
        return list(self.items("a list")) if self.is_sequence else [self]

    def block(self, what: str, known: Collection[str], aliases: Mapping[str, str] | None = None) -> Block:
        """Parse a mapping whose keys must be in `known`. `aliases` maps alternative names to those keys."""
        if not self.is_mapping:
            raise self.problem(f"{what} must be a mapping (valid keys: {', '.join(sorted(known))}), got {self.show()}")
        entries: dict[str, tuple[Field, Field]] = {}
        for key_node, value_node in self.node.value:
            key = Field(key_node, self.problems)
            name = (aliases or {}).get(key.word, key.word)
            if name not in known:
                key.note(f"unknown key {quoted(name)} in {what}{self.hint(name, known, self.elsewhere)}")
            elif name in entries:
                key.note(f"duplicate key {quoted(name)}")
            else:
                entries[name] = key, Field(value_node, self.problems)
        return Block(self, entries)

    def pairs(self, what: str, example: str) -> list[tuple[Field, Field]]:
        """Return the key-value pairs of a mapping with arbitrary keys. Duplicate keys are reported as problems."""
        if not self.is_mapping or not self.node.value:
            raise self.problem(f"{what} must be a mapping such as {example}, got {self.show()}")
        fields = [(Field(key, self.problems), Field(value, self.problems)) for key, value in self.node.value]
        seen: set[str] = set()
        for key, _ in fields:
            if key.word in seen:
                key.note(f"duplicate key {quoted(key.word)}")
            seen.add(key.word)
        return fields

    def items(self, what: str) -> Iterator[Field]:
        """Iterate over the elements of a list."""
        if not self.is_sequence:
            raise self.problem(f"{what} must be a list, got {self.show()}")
        return (Field(node, self.problems) for node in self.node.value)

    def text(self) -> str:
        if self.node.id != "scalar" or self._kind != "str":
            raise self.problem(f"expected a string, got {self.show()}")
        return str(self.node.value)

    def boolean(self) -> bool:
        if self.node.id != "scalar" or self._kind != "bool":
            raise self.problem(f"expected true or false, got {self.show()}")
        return str(self.node.value).lower() == "true"

    def integer(self, low: int, high: int) -> int:
        if not self.is_integer:
            raise self.problem(f"expected an integer, got {self.show()}")
        # int() would raise ValueError for a very long string of digits.
        value = int(self.node.value) if len(self.node.value) < 20 else high + 1
        if not low <= value <= high:
            raise self.problem(f"must be between {low} and {high}, got {self.show()}")
        return value

    def choice(self, options: Collection[str]) -> str:
        word = self.text()
        if word not in options:
            raise self.problem(f"unknown value {quoted(word)}{self.hint(word, options)}")
        return word

    def duration_s(self, longest_s: float | None = None) -> float:
        """Parse a duration such as `150ms` or `1m30s` into seconds.

        `2x` means two election timeouts. A number without a unit is in seconds.
        """
        seconds = self._seconds()
        if not 0 < seconds <= (longest_s or MAX_DURATION_S):
            limit = f"{longest_s / 3600:g}h" if longest_s else f"{MAX_DURATION_S / 60:g}m"
            raise self.problem(f"must be greater than 0s and at most {limit}, got {self.show()}")
        return seconds

    def _seconds(self) -> float:
        if self.node.id != "scalar":
            raise self.problem(f"expected a duration such as 150ms or 5s, got {self.show()}")
        text = self.word
        if str(self.node.tag).startswith(PYTHON_TAG) or BARE_SECONDS.fullmatch(text):
            # Add the unit, so that the shrinker recognizes the value as a duration in a saved file.
            self.node.tag, self.node.value = "str", f"{Decimal(text):f}s"
            return float(text)
        if match := ELECTION_TIMEOUTS.fullmatch(text):
            return float(match[1]) * self.problems.election_s
        seconds = parse_seconds(text)
        if seconds is None:
            raise self.problem(f"expected a duration such as 150ms, got {self.show()}")
        return seconds

    def durations(self, *, ordered: bool = True) -> tuple[float, float]:
        """Parse two durations such as `[150ms, 300ms]`. If `ordered` is set, the first can't exceed the second."""
        values = list(self.items("a pair of durations"))
        if len(values) != 2:
            raise self.problem(f"expected two durations such as [150ms, 300ms], got {self.show()}")
        low, high = (value.duration_s() for value in values)
        if ordered and low > high:
            raise self.problem(f"the minimum must not exceed the maximum, got {self.show()}")
        return low, high

    def bytes_per_s(self) -> float:
        """Parse a bandwidth in bits per second, such as `20mbit`, into bytes per second."""
        text = str(self.node.value) if self.node.id == "scalar" else ""
        match = re.fullmatch(r"(\d{1,6}(?:\.\d{1,6})?)(kbit|mbit|gbit)", text)
        if match is None or not float(match[1]):
            raise self.problem(f"expected a bandwidth such as 20mbit (units: {', '.join(BITS)}), got {self.show()}")
        return float(match[1]) * BITS[match[2]] / 8

    def number(self, low: float, high: float) -> float:
        """Parse a decimal number such as 1.02."""
        text = str(self.node.value) if self.node.id == "scalar" else ""
        value = float(text) if re.fullmatch(r"\d{1,9}(\.\d{1,9})?", text) else -1.0
        if not low <= value <= high:
            raise self.problem(f"expected a number between {low:g} and {high:g}, got {self.show()}")
        return value

    def share(self) -> float:
        """Parse a probability, written as a number from 0 to 1 or as a percentage such as `5%`."""
        text = str(self.node.value) if self.node.id == "scalar" else ""
        match = re.fullmatch(r"(\d+(?:\.\d+)?)(%?)", text)
        value = float(match[1]) / (100 if match[2] else 1) if match else -1.0
        if not 0 <= value <= 1:
            raise self.problem(f"expected a fraction from 0 to 1 or a percentage such as 5%, got {self.show()}")
        return value

    def plain(self) -> Any:
        """Convert the value to plain, JSON-compatible data."""
        if self.is_mapping:
            return {
                Field(key, self.problems).word: Field(value, self.problems).plain() for key, value in self.node.value
            }
        if self.is_sequence:
            return [item.plain() for item in self.items("a list")]
        try:
            value = yaml_scalar(self._kind, str(self.node.value))
        except ValueError:  # also raised if the number exceeds Python's digit limit
            raise self.problem(f"expected a number, got {self.show()}") from None
        if isinstance(value, float) and not isfinite(value):
            raise self.problem(f"JSON can't represent the number {self.show()}")
        return value

    def show(self) -> str:
        """Format the value for an error message, truncated and on one line."""
        if self.node.id == "scalar" and self._kind == "str":
            shown = f'"{self.node.value}"'
        else:
            shown = self.render() or "nothing"
        return one_line(shown[:MAX_SHOWN]) + ("..." if len(shown) > MAX_SHOWN else "")

    def render(self) -> str:
        """Format the value as single-line YAML."""
        return _render(self.node)


def _render(node: Any) -> str:
    if node.id == "mapping":
        return "{" + ", ".join(f"{_render(key)}: {_render(value)}" for key, value in node.value) + "}"
    if node.id == "sequence":
        return "[" + ", ".join(_render(item) for item in node.value) + "]"
    return " ".join(str(node.value).split())


@dataclass(frozen=True, slots=True)
class Block:
    """A mapping with a fixed set of keys. If a value is invalid, the problem is recorded and the default is used."""

    field: Field
    entries: dict[str, tuple[Field, Field]]

    def __contains__(self, name: str) -> bool:
        return name in self.entries

    def get[T, D](self, name: str, read: Callable[[Field], T], default: D) -> T | D:
        entry = self.entries.get(name)
        if entry is None:
            return default
        try:
            return read(entry[1])
        except FieldError as error:
            self.field.problems.append(error.problem)
            return default

    def require[T, D](self, name: str, read: Callable[[Field], T], default: D) -> T | D:
        """Like `get`, but also report a problem if the key is missing."""
        if name not in self.entries:
            self.field.note(f"missing required key {quoted(name)}")
        return self.get(name, read, default)
