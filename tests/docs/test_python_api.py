"""The Python API reference matches the docstrings, and no public name is missing from it."""

import re

from tests.docs.pages import PAGES, REPOSITORY
from tests.docs.python_api import MODULES, PAGE, public_objects, text
from tests.docs.tables import REFERENCE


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
