"""Write a suggested step in the language that the scenario itself is written in."""

import json
from enum import Enum, auto

Value = str | list[str] | dict[str, str | list[str]]


class Syntax(Enum):
    YAML = auto()
    INLINE = auto()  # `-do`
    PYTHON = auto()

    def step(self, verb: str, value: Value) -> str:
        """Format a step for a message. Its value must consist of names and keywords, which need no quotes in YAML."""
        if isinstance(value, list) and len(value) == 1:
            value = value[0]
        literal = json.dumps(value)
        if self is Syntax.PYTHON:
            return f"{verb}({literal})"
        unquoted = literal.replace('"', "")
        if self is Syntax.YAML:
            return f"'{verb}: {unquoted}'"
        words = unquoted if isinstance(value, str) else unquoted[1:-1].replace(": ", " ")
        return f"'{verb} {words}'"

    def option(self, key: str, value: str) -> str:
        """Format a step's option for a message."""
        return f'{key}="{value}"' if self is Syntax.PYTHON else self.step(key, value)
