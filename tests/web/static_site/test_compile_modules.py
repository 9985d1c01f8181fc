"""Code that modules generate at import is compiled once, and then taken from the archive."""

import builtins
from types import CodeType

import pytest

from raftsim.web.static_site.compile_modules import compiled_once


def test_exec_uses_cached_code() -> None:
    plain, codes, first, later = builtins.exec, dict[str, CodeType](), dict[str, int](), dict[str, int]()
    with compiled_once(codes):
        exec("number = 1", first)
    codes = {text: compile("number = 2", "<string>", "exec") for text in codes}
    with compiled_once(codes):
        exec("number = 1", later)
    assert (first["number"], later["number"]) == (1, 2)
    assert builtins.exec is plain


def test_exec_is_restored_after_error() -> None:
    plain = builtins.exec
    with pytest.raises(SyntaxError), compiled_once({}):
        exec("number =", {})
    assert builtins.exec is plain
