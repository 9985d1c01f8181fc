"""The HTTP API spells development versions so that hashicorp/go-version can parse them."""

import json
from urllib.request import urlopen

import pytest

from raftsim import __version__
from raftsim.http.nomad_version import semantic_version, split_prerelease
from raftsim.testing import RaftsimCluster


@pytest.mark.parametrize(
    ("python", "semantic"),
    [("0.2.0", "0.2.0"), ("0.3.0.dev12", "0.3.0-dev.12"), ("0.3.0-dev.1", "0.3.0-dev.1"), ("", "")],
)
def test_semantic_version(python: str, semantic: str) -> None:
    assert semantic_version(python) == semantic


@pytest.mark.parametrize(("python", "prerelease"), [("0.3.0", ""), ("0.3.0.dev12", "dev.12")])
def test_prerelease_has_its_own_field(python: str, prerelease: str) -> None:
    found = split_prerelease({"Version": python, "Revision": ""})
    assert found == {"Version": "0.3.0", "VersionPrerelease": prerelease, "Revision": ""}


@pytest.mark.live
def test_agent_reports_a_semantic_version(raftsim_cluster: RaftsimCluster) -> None:
    with urlopen(f"{raftsim_cluster.address}/v1/agent/self") as response:
        agent = json.load(response)
    assert agent["member"]["Tags"]["build"] == semantic_version(__version__)
    assert agent["config"]["Version"]["Version"] == __version__.partition(".dev")[0]
