"""A user's tests reach only the fixture's cluster, wherever the shell's variables point."""

import shutil

import nomad
import pytest

from raftsim.testing import simulate
from tests.isolation.decoy import Decoy

pytest_plugins = ["pytester"]

CONFTEST = """
import os
os.environ["NOMAD_TLS_SERVER_NAME"] = "from conftest"
"""
TESTS = """
import os
from urllib.parse import urlsplit
import nomad
import pytest

AT_IMPORT = dict(os.environ)
SHELL_ADDRESS = os.environ["NOMAD_ADDR"]
pytestmark = pytest.mark.raftsim(nodes=1, in_process=True, reuse=True)

@pytest.fixture
def own_token(monkeypatch):
    monkeypatch.setenv("NOMAD_TOKEN", "from fixture")

def test_host_and_port(raftsim_cluster, monkeypatch):
    monkeypatch.undo()
    client = nomad.Nomad(host="127.0.0.1", port=urlsplit(raftsim_cluster.address).port, timeout=30)
    assert client.variable.create_variable("app/db", {"Items": {"user": "alice"}})["Namespace"] == "default"
    assert client.token is None
    assert (AT_IMPORT | raftsim_cluster.environment())["NOMAD_REGION"] == ""

def test_own_settings_and_other_products_are_kept(own_token, raftsim_cluster, monkeypatch):
    assert os.environ["NOMAD_TOKEN"] == "from fixture"
    assert os.environ["NOMAD_TLS_SERVER_NAME"] == "from conftest"
    assert os.environ["VAULT_ADDR"] == SHELL_ADDRESS
    monkeypatch.setenv("NOMAD_ADDR", raftsim_cluster.address)

def test_nothing_is_hidden_without_an_address(monkeypatch, request):
    monkeypatch.delenv("NOMAD_ADDR")
    request.getfixturevalue("raftsim_cluster")
    assert os.environ["NOMAD_TOKEN"] == "decoy-token"

def test_without_cluster():
    assert os.environ["NOMAD_ADDR"] == SHELL_ADDRESS
    assert os.environ["NOMAD_TOKEN"] == "decoy-token"
"""


@pytest.mark.parametrize(
    ("plugin", "workers", "no_proxy"),
    [("raftsim.pytest_plugin", "-n1", ""), ("raftsim.pytest_live_cluster", "-n0", "127.0.0.1,localhost")],
)
def test_live_fixture_hides_the_inherited_cluster(pytester, monkeypatch, plugin, workers, no_proxy):
    pytester.makeconftest(CONFTEST)
    pytester.makepyfile(TESTS)
    with Decoy() as decoy:
        for name, value in (decoy.environment() | {"no_proxy": no_proxy, "NO_PROXY": no_proxy}).items():
            monkeypatch.setenv(name, value)
        options = ("--disable-plugin-autoload", "-Werror", "-p", "xdist", "-p", plugin, workers)
        result = pytester.runpytest_subprocess(*options)
    assert decoy.contacts == []
    result.assert_outcomes(passed=4)


ON_NOMAD = """
import os
import pytest

@pytest.mark.raftsim(nodes=1)
def test_variables(raftsim_cluster):
    assert "NOMAD_ADDR" not in os.environ
    assert os.environ["VAULT_ADDR"]
"""


@pytest.mark.products
@pytest.mark.skipif(not shutil.which("nomad"), reason="nomad isn't installed")
def test_fixture_on_a_real_product_keeps_the_addresses_of_other_products(pytester, monkeypatch):
    pytester.makepyfile(ON_NOMAD)
    with Decoy() as decoy:
        for name, value in decoy.environment().items():
            monkeypatch.setenv(name, value)
        options = ("--disable-plugin-autoload", "-p", "raftsim.pytest_plugin", "--raftsim-on=nomad")
        pytester.runpytest_subprocess(*options).assert_outcomes(passed=1)
    assert decoy.contacts == []


def test_program_in_virtual_time_cannot_reach_the_inherited_cluster(monkeypatch):
    async def main(cluster):
        with pytest.raises(nomad.api.exceptions.BaseNomadException):
            nomad.Nomad().status.peers.get_peers()
        return nomad.Nomad(address=cluster.address).status.peers.get_peers()

    with Decoy() as decoy:
        for name, value in decoy.addresses().items():
            monkeypatch.setenv(name, value)
        assert len(simulate(main)) == 3
    assert decoy.contacts == []
