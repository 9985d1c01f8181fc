"""Parse YAML 1.2, in which `no` is a string and `012` is decimal 12. Aliases and deep nesting are rejected."""

import math
from functools import partial
from typing import Any, Final

from ruamel.yaml import YAML
from ruamel.yaml.error import MarkedYAMLError, YAMLError
from ruamel.yaml.reader import Reader

from raftsim.agent.formats.document import MAX_DEPTH, Document, Unreadable, joined
from raftsim.agent.formats.yaml_errors import error_at, explain_error, misread_word
from raftsim.agent.formats.yaml_limits import LimitedParser, LimitedScanner
from raftsim.base.quoting import quoted
from raftsim.base.text_files import lookalike, normalize_newlines

MAX_VALUES: Final = 20_000  # The parser is pure Python, and it would need half a minute for the densest file.
_TAG: Final = "tag:yaml.org,2002:"


def compose_yaml(text: str, what: str, max_depth: int, max_values: int) -> Any:
    """Return the root node of the single document in `text`, or None if the text is empty.

    `what` describes the document in error messages, for example "a scenario". Raises Unreadable.
    """
    if match := Reader.NON_PRINTABLE.search(text):  # The parser's own error has no line or column.
        lines = normalize_newlines(text[: match.start()]).split("\n")
        message = f"invalid YAML: found a non-printable character (U+{ord(match[0]):04X})"
        raise Unreadable(message, len(lines), len(lines[-1]) + 1)
    yaml = YAML(typ="safe", pure=True)
    yaml.Scanner = LimitedScanner
    yaml.Parser = partial(LimitedParser, what, max_depth, max_values)
    try:
        return yaml.compose(text)
    except MarkedYAMLError as error:
        raise explain_error(error, text) from None
    except YAMLError as error:
        raise Unreadable(f"invalid YAML: {str(error).splitlines()[0]}") from None


def read_yaml(text: str) -> Document:
    """Parse a YAML configuration file. Raises Unreadable."""
    root = compose_yaml(text, "a configuration file", MAX_DEPTH, MAX_VALUES)
    if root is not None and lookalike(text) and (misread := misread_word(root)):
        raise error_at(*misread)
    lines: dict[str, int] = {}
    values = {} if root is None else _plain(root, "", lines)
    if not isinstance(values, dict):
        raise Unreadable("the top level must be a mapping")
    return Document(values, lines)


def _plain(node: Any, key: str, lines: dict[str, int]) -> Any:
    if node.id == "mapping":
        return _mapping(node, key, lines)
    if node.id == "sequence":
        return [_plain(item, f"{key}[{index}]", lines) for index, item in enumerate(node.value)]
    try:
        return yaml_scalar(str(node.tag).removeprefix(_TAG), node.value)
    except ValueError:
        raise Unreadable(f"invalid YAML: {node.value[:60]!r} isn't a number", node.start_mark.line + 1) from None


def _mapping(node: Any, key: str, lines: dict[str, int]) -> dict[str, Any]:
    values: dict[str, Any] = {}
    for name, value in node.value:
        line = name.start_mark.line + 1
        if name.id != "scalar":
            raise Unreadable("a key must be a string", line)
        if name.value in values:
            raise Unreadable(f"duplicate key {quoted(name.value)}", line)
        inner = joined(key, name.value)
        lines[inner] = line
        values[name.value] = _plain(value, inner, lines)
    return values


def yaml_scalar(kind: str, text: str) -> Any:
    """Convert a scalar according to its tag, `kind`.

    Integers may be written as 12, 1_000, 0x1f, 0o17, or 0b11. Raises ValueError.
    """
    if kind == "null":
        return None
    if kind == "bool":
        return text.lower() == "true"
    if kind == "int":
        digits = text.replace("_", "")
        number = int(digits, 0) if digits.lstrip("+-")[:2] in {"0x", "0o", "0b"} else int(digits)
        str(number)  # raises ValueError now, instead of later, if there are more digits than Python can print
        return number
    if kind == "float":
        word = text.lower().replace("_", "").lstrip("+-.")
        # Infinity isn't a valid value for any key.
        return math.nan if word in {"inf", "nan"} else float(text.replace("_", ""))
    return text
