"""When no server responds, the error explains how to reach or start a local cluster."""

import json
from functools import partial
from pathlib import Path

import pytest

from tests.cli.terminal import run
from tests.network.helpers import reserved_ports


@pytest.mark.parametrize("line", ["status", "start", "var list", "why", "twin", "monitor", "cluster status"])
def test_hint_suggests_the_demo_without_a_cluster(line: str, tmp_path: Path) -> None:
    with reserved_ports(1) as [port]:
        code, out, err = run(*line.split(), NOMAD_ADDR=f"http://127.0.0.1:{port}", RAFTSIM_HOME=str(tmp_path))
    assert (code, out) == (1, "")
    assert err.endswith("\n    raftsim demo\n")


@pytest.mark.live
@pytest.mark.integration
def test_hint_reflects_the_local_cluster_state(tmp_path: Path) -> None:
    raftsim = partial(run, RAFTSIM_HOME=str(tmp_path))
    try:
        assert raftsim("cluster", "start", "-name=lab", "-http-port=0", "-rpc-port=0").code == 0
        first, second, _ = (
            f"http://{row['http_address']}" for row in json.loads(raftsim("cluster", "status", "-json").out)
        )
        assert raftsim("cluster", "node", "stop", "n1").out == "Stopped n1\n"
        code, out, err = raftsim("var", "list", NOMAD_ADDR=first)
        assert (code, out) == (1, "")
        assert "n1 in the local cluster 'lab' is down" in err
        assert f"\n    export NOMAD_ADDR={second}" in err
        assert "pass -name=lab" in raftsim("cluster", "status", "-name=other").err
        assert raftsim("cluster", "node", "start", "n2") == (0, "No effect: n2 is already running\n", "")
        assert raftsim("cluster", "node", "start", "n1").out == "Started n1\n"
        assert raftsim("cluster", "node", "crash", "n3").out == "Killed n3\n"
        raftsim("cluster", "stop")
        assert raftsim("var", "list", NOMAD_ADDR=first).err.endswith("\n    raftsim cluster start -name=lab\n")
    finally:
        raftsim("cluster", "destroy", "-name=lab")
