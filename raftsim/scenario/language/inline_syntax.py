"""Convert a step that's written without YAML punctuation, such as `crash leader as old`, to a mapping."""

import re
from collections.abc import Iterator
from typing import Any, Final

from raftsim.scenario.language.problems import FieldError, Problem
from raftsim.scenario.language.read_steps import VERBS
from raftsim.scenario.language.yaml_fields import Field, Notes
from raftsim.scenario.language.yaml_parser import compose

_BRACKETS: Final = {"[": 1, "{": 1, "]": -1, "}": -1}
# Matches either a quoted string that follows a space or punctuation, or a single character.
_TOKEN: Final = re.compile(r"""(?<![^\s\[{,:])(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')|.""", re.DOTALL)
_YAML: Final = (*_BRACKETS, '"', "'")  # a value that starts with one of these is parsed as YAML
_SPACES: Final = " \t\r\n"


def parse_step(text: str) -> dict[str, Any]:
    """Convert an inline step to the mapping that a scenario file would contain.

    Raises FieldError for a number that JSON can't represent, and for `add` without a server.
    """
    verb, *words = [word for _, word in split(text, _SPACES) if word]
    if verb == "add":
        return _join_step(words)
    row = VERBS.get(verb)
    keys = row.keys if row is not None else ()
    parts: dict[str, list[str]] = {verb: []}
    for word in words:
        if word in keys and word not in parts:
            parts[word] = []
        else:
            parts[list(parts)[-1]].append(word)
    step = {key: _value(" ".join(words)) for key, words in parts.items()}
    servers = words_of(" ".join(parts[verb]))
    if row is not None and row.takes_list and len(servers) > 1 and servers[0] not in row.value_keys:
        step[verb] = [_value(server) for server in servers]
    if not parts[verb]:
        step[verb] = "" if row is None or row.default is None else row.default
    elif verb == "until" and isinstance(step[verb], str):
        step[verb] = {step[verb]: True}
    return step


def words_of(text: str) -> list[str]:
    """Split `text` on spaces and commas."""
    return [word for _, word in split(text, f"{_SPACES},") if word]


def _join_step(words: list[str]) -> dict[str, Any]:
    """Build a `join` step from arguments such as `n6 n7 zone eu voter`. Raises FieldError if they're invalid."""
    is_voter = len(words) > 1 and words[-1] == "voter"
    words = words[:-1] if is_voter else words
    zone_index = words.index("zone") if "zone" in words else len(words)
    names, zones = words[:zone_index], words[zone_index + 1 :]
    if not names:
        raise FieldError(Problem(1, 1, "'add' requires a server name"))
    if zone_index < len(words) and len(zones) not in (1, len(names)):
        raise FieldError(Problem(1, 1, "'zone' requires either a single zone name or one per server"))
    if len(zones) == 1:
        zones *= len(names)
    join: dict[str, Any] = {"ids": names}
    if zones:
        join["zones"] = zones
    join["voter"] = is_voter
    return {"join": join}


def _value(text: str) -> Any:
    if text[:1] in _YAML:
        return _yaml(text)
    if " " not in text or not text[0].isalpha():  # a single word, or a comparison such as >= 20
        return _word(text)
    mapping = {}
    for _column, part in split(text, ","):
        key, _, rest = part.strip().partition(" ")
        mapping[key] = _yaml(rest) if rest[:1] in _YAML else _word(rest.strip() or "true")
    return mapping


def _word(text: str) -> Any:
    if text in {"true", "false"}:
        return text == "true"
    return int(text) if re.fullmatch(r"\d{1,18}", text) else text


def _yaml(text: str) -> Any:
    """Parse `text` as YAML. Malformed YAML is returned as a string, which the step parser then rejects."""
    try:
        node = compose(text)
    except FieldError:
        return text
    return Field(node, Notes()).plain()


def split(text: str, separators: str) -> Iterator[tuple[int, str]]:
    """Split `text` on separators outside brackets and quotes, and yield each part with its starting column."""
    depth = start = 0
    for token in _TOKEN.finditer(f"{text}{separators[0]}"):
        depth += _BRACKETS.get(token[0], 0)
        if token[0] in separators and (depth <= 0 or token.start() == len(text)):
            part = text[start : token.start()]
            yield start + len(part) - len(part.lstrip()) + 1, part
            start = token.end()
