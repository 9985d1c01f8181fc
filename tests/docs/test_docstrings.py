"""The exceptions, classes, and files that docstrings cite exist."""

import ast
import builtins
import fnmatch
import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
DOCUMENTED = (ast.Module, ast.ClassDef, ast.FunctionDef, ast.AsyncFunctionDef)
# Other libraries' classes that only docstrings mention.
EXTERNAL = {"IncompleteRead", "SSLObject"}

CLASS_NAME = r"[A-Z]+[a-z]{2}\w*"
RAISES_CLAUSE = re.compile(r"\b[Rr]aises? .*?(?:\. |$)")
RAISED_NAME = re.compile(rf"(?:[Rr]aises?|,|\bor|\band) (?:an? )?`?(?:\w+\.)*({CLASS_NAME})")
# Other capitalized words can't be told from product names and JSON keys.
QUOTED_CLASS = re.compile(rf"`(?:\w+\.)*({CLASS_NAME}(?:\.\w+)?)(?:\(\))?`")
PYTHON_FILE = re.compile(r"(?<![\w*])[a-z_*][a-z0-9_*/]*\.py\b")


@dataclass
class Source:
    docstrings: list[tuple[str, str]] = field(default_factory=list)  # each with its location
    identifiers: set[str] = field(default_factory=lambda: {*dir(builtins), *EXTERNAL})
    words_in_strings: set[str] = field(default_factory=set)
    files: list[str] = field(default_factory=list)

    def add(self, file: str, text: str) -> None:
        docstring_nodes = set()
        for node in ast.walk(ast.parse(text)):
            if isinstance(node, DOCUMENTED) and (docstring := ast.get_docstring(node)):
                docstring_nodes.add(node.body[0].value)
                self.docstrings.append((f"{file}:{node.body[0].lineno}", " ".join(docstring.split())))
            match node:
                case ast.Name(id=name) | ast.Attribute(attr=name) | ast.stmt(name=name):
                    self.identifiers.add(name)
                case ast.Constant(value=str(value)) if node not in docstring_nodes:
                    self.words_in_strings.update(re.findall(r"\w+", value))

    def unknown_names(self, docstring: str) -> Iterator[str]:
        for clause in RAISES_CLAUSE.findall(docstring):
            yield from (name for name in RAISED_NAME.findall(clause) if name not in self.identifiers)
        for name in QUOTED_CLASS.findall(docstring):
            if not all(part in self.identifiers or part in self.words_in_strings for part in name.split(".")):
                yield name
        for pattern in PYTHON_FILE.findall(docstring):
            if not fnmatch.filter(self.files, f"*/{pattern}"):
                yield pattern


def test_cited_names_exist():
    source = Source(files=[path.as_posix() for top in ("raftsim", "tests") for path in (ROOT / top).rglob("*.py")])
    for path in sorted((ROOT / "raftsim").rglob("*.py")):
        source.add(path.relative_to(ROOT).as_posix(), path.read_text("utf-8"))
    unknown = [f"{location}: {name}" for location, text in source.docstrings for name in source.unknown_names(text)]
    assert source.docstrings
    assert not unknown, "\n".join(unknown)


@pytest.mark.parametrize(
    ("docstring", "unknown"),
    [
        ("Raises Missing.", ["Missing"]),
        ("Raise Missing unless it's valid.", ["Missing"]),
        ("Raises Known, OSError, or Missing.", ["Missing"]),
        ("Raises Known for a corrupt file, and Missing otherwise.", ["Missing"]),
        ("Raises Known on Windows. Nomad and Consul don't.", []),
        ("See `Known.method`, `Known.missing`, and `package.Missing`.", ["Known.missing", "Missing"]),
        ("Sets `JsonKey`.", []),
        ("See `known.py`, `../package/kn*.py`, `NAME.py`, and `other/known.py`.", ["other/known.py"]),
    ],
)
def test_unknown_names_are_found(docstring, unknown):
    source = Source(files=["/package/known.py"])
    source.add("known.py", "class Known:\n  def method(self):\n    'Missing'\n    return 'JsonKey'")
    assert list(source.unknown_names(docstring)) == unknown
