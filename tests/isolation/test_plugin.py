"""What a test sees when pytest starts in an operator's shell."""

import os
from pathlib import Path

import pytest

from tests.isolation.decoy import Decoy

pytest_plugins = ["pytester"]

TESTS = """
import os
from pathlib import Path
import pytest
from raftsim.local_cluster.state_dir import cluster_names, state_dir

AT_IMPORT = dict(os.environ)

@pytest.mark.downloads
def test_installer():
    assert os.environ["https_proxy"] == {url!r}
    assert "127.0.0.1" in os.environ["no_proxy"]
    assert "NOMAD_ADDR" not in os.environ

def test_ordinary():
    assert not {names!r} & (AT_IMPORT.keys() | os.environ.keys())
    assert os.environ["RAFTSIM_PREREQUISITES"] == "required"
    assert cluster_names() == []
    (state_dir() / "last-crash.txt").touch()
    Path("state-dir").write_text(str(state_dir()))
"""


@pytest.mark.parametrize("workers", ["-n0", "-n1"])
def test_variables_and_state_are_hidden(pytester, monkeypatch, tmp_path, workers):
    (tmp_path / "clusters" / "demo").mkdir(parents=True)
    with Decoy() as decoy:
        hidden = decoy.environment() | {"ETCD_WAL_DIR": "wal", "RAFTSIM_WHY_RECORD": "why.json"}
    for name, value in hidden.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setenv("RAFTSIM_HOME", str(tmp_path))
    monkeypatch.setenv("RAFTSIM_PREREQUISITES", "required")
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[2]))
    monkeypatch.delenv("TEST_INSTALLER_PROXIES")
    pytester.makeconftest('pytest_plugins = ["tests.isolation.plugin"]')
    pytester.makepyfile(TESTS.format(url=decoy.url, names=set(hidden)))

    pytester.runpytest_subprocess("--disable-plugin-autoload", "-p", "xdist", workers).assert_outcomes(passed=2)
    assert os.listdir(tmp_path) == ["clusters"]
    assert not Path((pytester.path / "state-dir").read_text()).exists()
