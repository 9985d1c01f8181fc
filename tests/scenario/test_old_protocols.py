"""A file that emulates a peer protocol below 10 loads, and says which release it needs to run."""

import json

import pytest

from raftsim.cli.main import main
from raftsim.scenario import Cluster, TargetError

NEEDS = "peer_protocol 7 needs raftsim 0.6.0 to run"


@pytest.mark.parametrize(
    "text",
    ["cluster: {peer_protocol: 7}\nsteps: [{stop: n1}]", "steps: [{stop: n1}, {start: n1, peer_protocol: 7}]"],
    ids=["cluster", "step"],
)
@pytest.mark.parametrize(("command", "code"), [(["check"], 0), (["run"], 2), (["run", "-live"], 2), (["plan"], 2)])
def test_old_scenario_is_valid_but_does_not_run(text, command, code, tmp_path, capsys):
    path = tmp_path / "old.yaml"
    path.write_text(f"name: old\n{text}\n")
    assert main([*command, str(path)]) == code
    assert NEEDS in " ".join("".join(capsys.readouterr()).split())


def test_old_trace_does_not_replay(tmp_path, capsys):
    scenario, trace = tmp_path / "old.yaml", tmp_path / "old.jsonl"
    scenario.write_text("name: old\ncluster: {peer_protocol: 10}\nsteps: [{put: 1}]\n")
    main(["run", str(scenario), "-seed=1", f"-trace={trace}"])
    trace.write_text(trace.read_text().replace("peer_protocol: 10", "peer_protocol: 7"))
    assert main(["replay", str(trace)]) == 2
    assert NEEDS in capsys.readouterr().err


def test_old_configuration_is_shown_but_fails_validation(tmp_path, capsys):
    path = tmp_path / "old.json"
    server = {"enabled": True, "bootstrap_expect": 1}
    path.write_text(json.dumps({"data_dir": str(tmp_path), "server": server, "raftsim": {"peer_protocol": 7}}))
    assert main(["config", "show", f"-config={path}"]) == 0
    assert main(["config", "validate", str(path)]) == 1
    assert NEEDS in capsys.readouterr().err


def test_restart_with_an_old_protocol_is_rejected_before_the_server_stops():
    with Cluster.simulated(3) as cluster:
        with pytest.raises(TargetError, match=NEEDS):
            cluster.restart("n1", peer_protocol=7)
        assert cluster.status("n1") is not None
