"""The Python API reference matches the docstrings, and no public name is missing from it."""

from __future__ import annotations

import re
from importlib import import_module

import pytest

from tests.compatibility.documented import DOCUMENTED
from tests.docs.pages import PAGES, REPOSITORY
from tests.docs.python_api import MODULES, PAGE, public_objects, text
from tests.docs.tables import REFERENCE


def section(markdown: str, level: str, name: str) -> str:
    return markdown.partition(f"\n{level} `{name}`\n")[2].partition(f"\n{level} ")[0]


def test_page_is_up_to_date() -> None:
    assert PAGE.read_text(encoding="utf-8") == text(), "run python -m tests.docs.python_api to regenerate the page"


def test_every_public_module_is_listed() -> None:
    compatibility = (REFERENCE / "compatibility.md").read_text(encoding="utf-8")
    table = compatibility.partition("| Python module |")[2].partition("\n\n")[0]
    modules = re.findall(r"`((?:raftsim)?\.[\w.]+)`", table)  # such as `raftsim.sim.world` or `.disk`
    assert len(modules) == len(MODULES)
    assert [name for name in modules if not any(module.endswith(name) for module in MODULES)] == []


def test_every_name_that_the_manual_imports_is_listed() -> None:
    for page in (*PAGES, REPOSITORY / "README.md"):
        for module, names in re.findall(r"from (raftsim[\w.]*) import ([\w, ]+)", page.read_text(encoding="utf-8")):
            assert set(names.split(", ")) <= public_objects(module).keys(), page


@pytest.mark.parametrize("module_name", DOCUMENTED)
def test_every_released_name_is_listed(module_name: str) -> None:
    module = import_module(module_name)  # The module may have moved since its release.
    module_section = section(PAGE.read_text(encoding="utf-8"), "##", module.__name__)
    for path in DOCUMENTED[module_name]:
        name, _, member = path.partition(".")
        assert re.search(rf"(?m)^(###|-) `{name}`", module_section), path
        if member and not member.startswith("_"):
            class_section = section(module_section, "###", getattr(module, name).__name__)
            assert re.search(rf"\b{member}[`(),=]", class_section), path
