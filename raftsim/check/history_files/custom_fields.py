"""Decide what to do about the fields that a Jepsen test adds to its operations.

Clients often add details to a completion, such as a version, and Jepsen's checkers ignore them. But a field that varies
between invocations may name the register, and a flag may contradict `:ok`.
"""

from collections.abc import Mapping
from typing import Final

from raftsim.check.history_files.forms import Form
from raftsim.check.history_files.history import BadHistory, unknown_field

MAX_CUSTOM_FIELDS: Final = 32


class HasCustomFields(BadHistory):
    """The history has the fields `names`, whose meaning is unknown. `possible_key` is one of them, or ""."""

    def __init__(self, line: int, names: tuple[str, ...], possible_key: str) -> None:
        super().__init__(line, f"unknown fields: {', '.join(names)}")
        self.names = names
        self.possible_key = possible_key


class CustomFields:
    """Collects the unknown fields of a history's events."""

    def __init__(self) -> None:
        self._first_lines: dict[str, int] = {}
        self._first_invocation: Mapping[str, Form] | None = None
        self._possible_key = ""

    def add(self, line: int, fields: Mapping[str, Form]) -> None:
        """Record the unknown fields of any event. Raises BadHistory."""
        for name in fields:
            self._first_lines.setdefault(name, line)
            if len(self._first_lines) > MAX_CUSTOM_FIELDS:
                raise unknown_field(line, name)

    def check_invocation(self, line: int, fields: Mapping[str, Form]) -> None:
        """Look for a field that could be a key. Raises BadHistory if there are two, since they could combine."""
        if self._first_invocation is None:
            self._first_invocation = fields
        for name in sorted({*fields, *self._first_invocation}):
            if fields.get(name) != self._first_invocation.get(name):
                if self._possible_key not in ("", name):
                    raise unknown_field(line, name)
                self._possible_key = name

    def check_success(self, line: int, fields: Mapping[str, Form]) -> None:
        """Raise BadHistory for a flag such as `:applied? false` or `:aborted? true`."""
        for name, value in fields.items():
            if value in ("true", "false"):
                raise unknown_field(line, name)

    def finish(self) -> None:
        """Raise HasCustomFields if there were any."""
        if self._first_lines:
            line = self._first_lines.get(self._possible_key) or min(self._first_lines.values())
            raise HasCustomFields(line, tuple(self._first_lines), self._possible_key)
