"""A generated `__init__` behaves like the one that `dataclass` creates."""

import sys
from types import ModuleType
from typing import Any

import pytest

from raftsim.compiled.dataclass_inits import with_written_inits

HEAD = "from dataclasses import dataclass, field\nfrom typing import ClassVar\n"
PLAIN = '''
@dataclass(slots=True)
class Vote:
    """A request."""

    term: int
    src: str = "n1"
    votes: list[int] = field(default_factory=list, compare=False)
    names: set[str] = field(default_factory=lambda: {"a"})
    known: ClassVar[int] = 3  # no field
    label: str = field(init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "label", f"{self.src} in term {self.term}")

    def later(self) -> int:
        return self.term + 1
'''
UNSUPPORTED = {
    "keyword-only fields": "@dataclass(kw_only=True)\nclass A:\n    x: int\n",
    "a base class": "@dataclass\nclass A(dict):\n    x: int = 1\n",
    "an argument that isn't a field": "@dataclass\nclass A:\n    x: InitVar[int]\n",
    "its own method": "@dataclass(init=False)\nclass A:\n    x: int\n",
    "options of a field": "@dataclass\nclass A:\n    x: int = field(default=1, kw_only=True)\n",
    "no dataclass": "class A:\n    x: int = 1\n",
}


def loaded(source: str, monkeypatch: pytest.MonkeyPatch) -> Any:
    module = ModuleType("loaded")
    monkeypatch.setitem(sys.modules, "loaded", module)  # where `dataclass` looks for the meaning of ClassVar
    exec(compile(source, "loaded.py", "exec"), module.__dict__)
    return module


@pytest.mark.parametrize("options", ["slots=True", "frozen=True, slots=True"])
def test_generated_init_matches_dataclass_init(options: str, monkeypatch: pytest.MonkeyPatch) -> None:
    plain = HEAD + PLAIN.replace("slots=True", options)
    pure, written = (loaded(source, monkeypatch).Vote for source in (plain, with_written_inits(plain)))
    assert "__init__" in with_written_inits(plain)
    for arguments in ({"term": 1}, {"term": 2, "src": "n2", "votes": [1], "names": set()}):
        assert repr(written(**arguments)) == repr(pure(**arguments))
    assert written(1).votes is not written(1).votes
    assert written(1).later() == 2
    with pytest.raises(TypeError):
        written()


@pytest.mark.parametrize("why", UNSUPPORTED)
def test_unsupported_classes_are_unchanged(why: str) -> None:
    assert with_written_inits(HEAD + UNSUPPORTED[why]) == HEAD + UNSUPPORTED[why]
