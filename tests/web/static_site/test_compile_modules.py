"""Code that modules generate at import is compiled once, and then taken from the archive."""

from __future__ import annotations

import builtins
from types import CodeType

import pytest

from raftsim.web.static_site.compile_modules import compiled_once


def test_a_text_runs_with_the_code_that_was_kept() -> None:
    plain, codes, first, later = builtins.exec, dict[str, CodeType](), dict[str, int](), dict[str, int]()
    with compiled_once(codes):
        exec("number = 1", first)
    codes = {text: compile("number = 2", "<string>", "exec") for text in codes}
    with compiled_once(codes):
        exec("number = 1", later)
    assert (first["number"], later["number"]) == (1, 2)
    assert builtins.exec is plain


def test_exec_is_itself_again_after_an_error() -> None:
    plain = builtins.exec
    with pytest.raises(SyntaxError), compiled_once({}):
        exec("number =", {})
    assert builtins.exec is plain
