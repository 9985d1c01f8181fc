"""Reads configuration files: HCL or JSON, unless the file name extension says TOML or YAML."""

from __future__ import annotations

import math
import re
import tomllib
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from raftsim.base.text_files import QUOTES, SPACES, decode_text, lookalike, with_plain_line_ends
from raftsim.machine.hcl import Block, SyntaxProblem, parse_hcl

MAX_DEPTH: Final = 20


@dataclass(frozen=True, slots=True)
class Document:
    """`values` are nested as in the file. `lines` has the line of a dotted key, from 1; not every format knows all of
    them."""

    values: Mapping[str, Any]
    lines: Mapping[str, int]

    def line_of(self, key: str) -> int | None:
        """The line of `key`, or of the nearest block around it."""
        while key and key not in self.lines:
            key = key.rpartition(".")[0]
        return self.lines.get(key)


class Unreadable(ValueError):
    """The text cannot be parsed; `line` and `column` are the place, from 1, if it is known."""

    def __init__(self, text: str, line: int | None = None, column: int = 1) -> None:
        super().__init__(text)
        self.line = line
        self.column = column


def joined(prefix: str, name: str) -> str:
    """The dotted key of `name` in the block `prefix`; "" is the top level."""
    return f"{prefix}.{name}" if prefix else name


# Reads HCL 1, the language of Nomad's configurations, or JSON with the same keys.


def read_hcl(text: str) -> Document:
    """In HCL repeated blocks are merged, and of a repeated key the last value counts. Raises Unreadable."""
    is_json = text.lstrip().startswith(("{", "["))
    try:
        block = parse_hcl(text, MAX_DEPTH)
    except SyntaxProblem as problem:
        line = problem.line or len(text.splitlines())
        raise Unreadable(f"not {'JSON' if is_json else 'HCL'}: {problem.reason}", line) from None
    reader = _Reader(is_json=is_json)
    values: dict[str, Any] = {}
    reader.add(block, "", values)
    return Document(values, reader.lines)


class _Reader:
    def __init__(self, *, is_json: bool) -> None:
        self.lines: dict[str, int] = {}
        self._is_json = is_json

    def add(self, block: Block, key: str, values: dict[str, Any]) -> None:
        """Add the content of `block`, which has the dotted `key`, to `values`."""
        for (name, value), line in zip(block, block.lines, strict=True):
            inner = joined(key, name)
            if name in values and self._is_json:
                raise Unreadable(f'"{name}" is there twice', line)
            if name in values and isinstance(value, Block) != isinstance(values[name], dict):
                raise Unreadable(f"{inner} is a block and a value", line)
            self.lines[inner] = line
            if isinstance(value, Block):
                self.add(value, inner, values.setdefault(name, {}))
            else:
                values[name] = self._plain(value, inner)

    def _plain(self, value: Any, key: str) -> Any:
        if isinstance(value, Block):
            values: dict[str, Any] = {}
            self.add(value, key, values)
            return values
        return [self._plain(item, key) for item in value] if isinstance(value, list) else value


# Reads TOML. The standard library gives no line numbers: those of tables and plain keys are searched in the text.

_NAME: Final = r"""(?:[A-Za-z0-9_-]+|"[^"\n]*"|'[^'\n]*')"""
_DOTTED: Final = rf"{_NAME}(?:[ \t]*\.[ \t]*{_NAME})*"
_TABLE: Final = re.compile(rf"[ \t]*\[\[?[ \t]*({_DOTTED})[ \t]*\]")
_ENTRY: Final = re.compile(rf"[ \t]*({_DOTTED})[ \t]*=")
_QUOTED: Final = re.compile(r""""[^"]*"|'[^']*'""")
_LONG: Final = re.compile('"""|' + "'''")
_PLACE: Final = re.compile(r"\s*\(at (?:line (\d+), column \d+|end of document)\)$")


def read_toml(text: str) -> Document:
    """Raises Unreadable."""
    try:
        values = tomllib.loads(text)
    except (tomllib.TOMLDecodeError, RecursionError) as error:
        place = _PLACE.search(str(error))
        line = int(place[1]) if place and place[1] else None
        plain = _QUOTED.sub("", text.splitlines()[line - 1]) if line else ""
        raise Unreadable(f"not TOML: {lookalike(plain) or _PLACE.sub('', str(error))}", line) from None
    return Document(values, _lines(text))


def _lines(text: str) -> dict[str, int]:
    """The lines of tables and keys. Keys of an inline table have none."""
    lines: dict[str, int] = {}
    around, within = "", False  # `within`: in a multi-line string
    for number, line in enumerate(text.splitlines(), 1):
        table, entry = _TABLE.match(line), _ENTRY.match(line)
        if not within and table:
            around = _key(table[1])
            lines.setdefault(around, number)
        elif not within and entry:
            lines.setdefault(joined(around, _key(entry[1])), number)
        within ^= len(_LONG.findall(line)) % 2 == 1
    return lines


def _key(dotted: str) -> str:
    return ".".join(name.strip("\"'") for name in re.findall(_NAME, dotted))


# Reads YAML 1.2: `no` is a string and `012` is twelve. Aliases and deep nesting are refused.

# Puts errors of the YAML parser into words, and finds the characters that it reads as part of a word.
#
# These are tabs, special spaces and typographic quotes.

_TAB: Final = re.compile(r"[ ]*\t\s*\S")
_SPACE: Final = re.compile(rf"\s*[{SPACES}]|[^#]*?[:\-,\[{{][{SPACES}]")  # where YAML needs a plain one
_WORD: Final = re.compile(rf"[{SPACES}]|[\w.$-]+:[{SPACES}]|[{QUOTES}][^{QUOTES}]*[{QUOTES}]$")

# A pattern for the parser's problem, its context and the text of the line before it; whether the place is that of the
# context; and the reason. LINE is the line of the context.
_REASONS: Final = [
    (re.compile(pattern), at_context, reason)
    for pattern, at_context, reason in (
        (r"found unexpected end of stream\|.* quoted scalar", True, "a text in quotes has no end"),
        (r"expected ',' or '(.)', but got '<stream end>'", True, r"the bracket has no closing '\1'"),
        (r"(expected ',' or '.', but got '.*?')\|", False, r"\1, in the bracket that line LINE opens"),
        (r"expected the node content, but found '<stream end>'", False, "the file ends inside a bracket"),
        (r"expected the node content, but found ('.*?')", False, r"expected a value, but got \1"),
        (r"found character '(.)' that cannot start", False, r"a text that begins with '\1' needs quotes"),
        (r"expected .*\|while scanning an alias", True, "a text that begins with '*' needs quotes"),
        (
            r"expected a comment .*\|while scanning a block scalar",
            True,
            "a text that begins with '>' or '|' needs quotes",
        ),
        (r"mapping values [^|]*\|[^|]*\|.*:\s", False, "a text that contains ': ' needs quotes"),
        (
            r"mapping values ",
            False,
            "read as part of the line above: check the indentation here, and the colon and the space after it there",
        ),
        (r"could not find expected ':'", True, "expected a colon and a space after the key"),
        (r"expected <block end>, but found '<block", False, "the indentation is that of no line above"),
        (r"expected <block end>, but found '\?'", False, "expected '- ', as in the list that begins in line LINE"),
        (r"expected <block end>, but found '-'", False, "expected a key, as in line LINE, but got '-'"),
        (r"expected <block end>, but found '<", False, "there is more text after the end of the value"),
        (r"expected <block end>, but found ('.')", False, r"unexpected \1 after the end of the value"),
    )
]


def _explained(error: Any, text: str) -> Unreadable:
    """The reason and the place of a MarkedYAMLError in `text`."""
    mark = error.problem_mark or error.context_mark
    if mark is None:
        return Unreadable(f"not YAML: {error.problem or error.context}", 1)
    if cause := _character(text, mark.line + 1):
        return Unreadable(f"not YAML: {cause[1]}", cause[0])
    context = error.context_mark or mark
    before = "".join(text.split("\n")[mark.line : mark.line + 1])[: mark.column]
    for pattern, at_context, reason in _REASONS:
        if match := pattern.match(f"{error.problem}|{error.context}|{before}"):
            words = match.expand(reason.replace("LINE", str(context.line + 1)))
            return _at(context if at_context else mark, f"not YAML: {words}")
    return _at(mark, f"not YAML: {(error.problem or error.context).removeprefix('but ')}")


def _at(mark: Any, text: str) -> Unreadable:
    return Unreadable(text, mark.line + 1, mark.column + 1)


def _character(text: str, line: int) -> tuple[int, str] | None:
    """The line and the name of the character that made a parser fail at `line`, from 1; None if there is none."""
    for number, content in reversed([*enumerate(text.splitlines()[:line], 1)]):
        if _TAB.match(content):
            return number, "a tab cannot indent a line: write spaces"
        if found := _SPACE.match(content):
            return number, lookalike(found[0])
    return None


def misread_word(node: Any) -> tuple[Any, str] | None:
    """The first plain scalar below `node` that a quote or a space has spoiled: its mark, and the character's name."""
    if node.id == "scalar":
        found = _WORD.match(node.value) if node.style is None else None
        return (node.start_mark, lookalike(found[0])) if found else None
    below = node.value if node.id == "sequence" else (part for pair in node.value for part in pair)
    return next(filter(None, map(misread_word, below)), None)


_TAG: Final = "tag:yaml.org,2002:"


def compose_yaml(text: str, what: str, max_depth: int) -> Any:
    """The root node of the one document in `text`, which is `what`; None for empty text. Raises Unreadable.

    Refuses aliases and deep nesting, by which a small file could need much memory or recursion.
    """
    from ruamel.yaml import YAML
    from ruamel.yaml.error import MarkedYAMLError, YAMLError
    from ruamel.yaml.events import AliasEvent, CollectionEndEvent, CollectionStartEvent

    try:
        depth = 0
        for event in YAML(typ="safe", pure=True).parse(text):
            if isinstance(event, AliasEvent):
                raise _at(event.start_mark, f"{what} has no aliases; write it out")
            depth += isinstance(event, CollectionStartEvent) - isinstance(event, CollectionEndEvent)
            if depth > max_depth:
                raise _at(event.start_mark, f"nested more than {max_depth} deep")
        return YAML(typ="safe", pure=True).compose(text)
    except MarkedYAMLError as error:
        raise _explained(error, text) from None
    except YAMLError as error:
        raise Unreadable(f"not YAML: {str(error).splitlines()[0]}") from None


def read_yaml(text: str) -> Document:
    """Raises Unreadable."""
    root = compose_yaml(text, "a configuration", MAX_DEPTH)
    if root is not None and lookalike(text) and (misread := misread_word(root)):
        raise _at(*misread)
    lines: dict[str, int] = {}
    values = {} if root is None else _plain(root, "", lines)
    if not isinstance(values, dict):
        raise Unreadable("must be a mapping")
    return Document(values, lines)


def _plain(node: Any, key: str, lines: dict[str, int]) -> Any:
    if node.id == "mapping":
        return _mapping(node, key, lines)
    if node.id == "sequence":
        return [_plain(item, f"{key}[{place}]", lines) for place, item in enumerate(node.value)]
    try:
        return yaml_scalar(str(node.tag).removeprefix(_TAG), node.value)
    except ValueError:
        raise Unreadable(f"not YAML: {node.value[:60]!r} is no number", node.start_mark.line + 1) from None


def _mapping(node: Any, key: str, lines: dict[str, int]) -> dict[str, Any]:
    values: dict[str, Any] = {}
    for name, value in node.value:
        line = name.start_mark.line + 1
        if name.id != "scalar":
            raise Unreadable("a key is a word", line)
        if name.value in values:
            raise Unreadable(f"{name.value!r} is there twice", line)
        inner = joined(key, name.value)
        lines[inner] = line
        values[name.value] = _plain(value, inner, lines)
    return values


def yaml_scalar(kind: str, text: str) -> Any:
    """The value of a scalar with this tag. An integer may be 12, 1_000, 0x1f, 0o17 or 0b11. Raises ValueError."""
    if kind == "null":
        return None
    if kind == "bool":
        return text.lower() == "true"
    if kind == "int":
        digits = text.replace("_", "")
        return int(digits, 0) if digits.lstrip("+-")[:2] in {"0x", "0o", "0b"} else int(digits)
    if kind == "float":
        word = text.lower().replace("_", "").lstrip("+-.")
        return math.nan if word in {"inf", "nan"} else float(text.replace("_", ""))  # no key accepts infinity
    return text


# Finds configuration files and chooses the parser by file name extension: HCL or JSON, unless it is TOML or YAML.

MAX_FILE_BYTES: Final = 1 << 20
_FORMS: Final[dict[str, Callable[[str], Document]]] = {
    ".hcl": read_hcl,
    ".json": read_hcl,
    ".toml": read_toml,
    ".yaml": read_yaml,
    ".yml": read_yaml,
}


def files_of(path: Path) -> list[Path]:
    """`path` itself, or the configuration files in this directory, sorted by name. Raises OSError.

    As in Nomad, temporary files of editors are ignored: `.a.hcl`, `a.hcl~`, `#a.hcl#`.
    """
    if not path.is_dir():
        return [path]
    return [
        file
        for file in sorted(path.iterdir())
        if file.suffix in _FORMS and not file.name.startswith((".", "#")) and file.is_file()
    ]


def read_document(file: Path) -> Document:
    """Parse a file. Raises Unreadable; the message does not name the file."""
    try:
        with file.open("rb") as stream:
            data = stream.read(MAX_FILE_BYTES + 1)
        if len(data) > MAX_FILE_BYTES:
            raise Unreadable(f"larger than {MAX_FILE_BYTES} bytes")
        text = with_plain_line_ends(decode_text(data))
    except OSError as error:
        raise Unreadable(error.strerror or str(error)) from None
    except UnicodeDecodeError as error:
        raise Unreadable("not UTF-8: save the file in this encoding", data.count(b"\n", 0, error.start) + 1) from None
    return _FORMS.get(file.suffix.lower(), read_hcl)(text)
