"""Test adding Pyodide to a site. The browser tests exercise the result."""

from pathlib import Path

import pytest

from raftsim.base.errors import Failure
from raftsim.web.static_site.pyodide import add_live_cluster


@pytest.mark.parametrize(
    ("about", "why"),
    [
        ("", "npm package"),
        ("[]", "npm package"),
        ('{"name": "left-pad", "version": "314.0.0"}', "npm package"),
        ('{"name": "pyodide", "version": "0.29.0"}', "0.29.0.*314"),
        ('{"name": "pyodide", "version": "314.0.8"}', "pyodide.mjs"),
    ],
)
def test_unusable_package_is_rejected(about: str, why: str, tmp_path: Path) -> None:
    (tmp_path / "package.json").write_text(about)
    with pytest.raises(Failure, match=why):
        add_live_cluster(tmp_path / "site", tmp_path, print)
    assert not (tmp_path / "site").exists()


def test_missing_node_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PATH", "")
    (tmp_path / "package.json").write_text('{"name": "pyodide", "version": "314.0.8"}')
    for name in ("pyodide.mjs", "pyodide.asm.mjs", "pyodide.asm.wasm", "pyodide-lock.json"):
        (tmp_path / name).touch()
    with pytest.raises(Failure, match="'node'"):
        add_live_cluster(tmp_path / "site", tmp_path, print)
