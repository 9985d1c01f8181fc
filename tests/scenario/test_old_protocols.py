"""A scenario that emulates a peer protocol below 10 loads, and says which release it needs to run."""

import pytest

from raftsim.cli.main import main

NEEDS = "peer_protocol 7 needs raftsim 0.6.0 to run"


@pytest.mark.parametrize(
    "text",
    ["cluster: {peer_protocol: 7}\nsteps: [{run: 1s}]", "steps: [{stop: n1}, {start: n1, peer_protocol: 7}]"],
    ids=["cluster", "step"],
)
@pytest.mark.parametrize(("command", "code"), [(["check"], 0), (["run"], 2), (["run", "-live"], 2)])
def test_old_scenario_is_valid_but_does_not_run(text, command, code, tmp_path, capsys):
    path = tmp_path / "old.yaml"
    path.write_text(f"name: old\n{text}\n")
    assert main([*command, str(path)]) == code
    assert NEEDS in " ".join("".join(capsys.readouterr()).split())
