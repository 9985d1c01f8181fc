"""Extract JSON and YAML documents from the lines of saved output."""

import json
import re
from dataclasses import replace
from typing import Any, Final

from raftsim.agent.formats import document
from raftsim.agent.formats.yaml import read_yaml
from raftsim.base.input import LimitExceeded
from raftsim.base.input.nesting import load_json
from raftsim.products.line_cursor import LineCursor
from raftsim.products.observed_cluster import Unreadable

_MAX_YAML_CHARS: Final = 1 << 15  # the YAML parser is slow, and a server takes about 400 characters
_JSON_START: Final = re.compile(r'\{|\[\s*+(?:[\[\]{"]|$)')
_STRING_OR_BRACKET: Final = re.compile(r'"(?:[^"\\]|\\.)*+"?|[\[\]{}]')
_YAML_KEY: Final = re.compile(r'"?\w++"?:(?: .*)?|- .*')


def starts_json(lines: LineCursor) -> bool:
    return bool(_JSON_START.match(lines.peek().text))


def take_json(lines: LineCursor) -> Any:
    """Consume the JSON document that starts at the current line. Raises Unreadable.

    Text that follows the document on its last line, such as the prompt after `curl`, becomes the current line.
    """
    first = lines.peek()
    parts: list[str] = []
    depth = 0
    while lines and (depth or not parts):
        line = lines.take()
        end = len(line.text)
        for token in _STRING_OR_BRACKET.finditer(line.text):
            depth += (token[0] in "[{") - (token[0] in "]}")
            if depth == 0:
                end = token.end()
                break
        parts.append(line.text[:end])
        if rest := line.text[end:].strip():
            lines.put_back(replace(line, text=rest))
    try:
        return load_json("\n".join(parts))
    except LimitExceeded as error:
        raise Unreadable(f"line {first.number} starts JSON that exceeds a limit: {error}") from None
    except ValueError as error:
        reason = error.msg if isinstance(error, json.JSONDecodeError) else "A number is too long"
        raise Unreadable(f"line {first.number} starts invalid or truncated JSON: {reason}") from None


def take_yaml(lines: LineCursor, last_key: str) -> dict[str, Any]:
    """Consume a YAML mapping, up to and including the value of `last_key`. Raises Unreadable.

    Truncated YAML is often still valid, so `last_key` is required.
    """
    first = lines.peek()
    parts: list[str] = []
    has_last_key = False
    while lines:
        line = lines.peek()
        indent = line.indent.removeprefix(first.indent)
        is_top_level = not indent and not line.text.startswith("- ")
        if is_top_level and (has_last_key or not line.fullmatch(_YAML_KEY)):
            break
        has_last_key |= is_top_level and line.text.startswith(f"{last_key}:")
        parts.append(indent + lines.take().text)
    text = "\n".join(parts)
    if not has_last_key:
        raise first.error(f"starts truncated YAML, which has no '{last_key}' key")
    if len(text) > _MAX_YAML_CHARS:
        raise first.error("starts a YAML document that's too large")
    try:
        return dict(read_yaml(text).values)
    except document.Unreadable:
        raise first.error("starts invalid YAML") from None
