"""A member that replicates only counts toward the tolerance if its gossip and its listener are known to work."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.ops.why.diagnosis import Health, diagnose
from raftsim.ops.why.gaps import missing_evidence
from raftsim.ops.why.query_cluster import describe_cluster
from raftsim.products.merge_outputs import merge
from raftsim.products.observation import Observation
from tests.ops.why.recordings import edited, recorded
from tests.products.saved import scenario_of


def test_plan_is_not_safe_while_gossip_is_blocked(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    model = tmp_path / "model.yaml"
    model.write_text(scenario_of(merge([describe_cluster(diagnose(recorded("nomad.gossip-blocked.full")))])))
    assert main(["plan", "-json", "-seeds=1", "-do=stop leader", str(model)]) == 3
    assert json.loads(capsys.readouterr().out)["outcome"] == "unknown"


def test_failing_probes_cast_doubt_on_the_hidden_servers() -> None:
    diagnosis = diagnose(edited(recorded("nomad.gossip-blocked.full"), lambda seen: seen if seen.is_leader else None))
    assert (diagnosis.health, diagnosis.writable, diagnosis.tolerance) == (Health.UNKNOWN, True, None)
    assert "/v1/metrics" in missing_evidence(diagnosis)[-1].description


@pytest.mark.parametrize(("witness_is_leader", "health"), [(True, Health.DEGRADED), (False, Health.HEALTHY)])
def test_replicating_server_that_failed_in_gossip(witness_is_leader: bool, health: Health) -> None:
    survey = recorded("consul.busy.full")
    victim, follower, leader = sorted(survey.rounds[-1].observations, key=lambda seen: seen.is_leader)
    witness = leader if witness_is_leader else follower
    neighbors = tuple(replace(peer, alive=peer.member.id != victim.id) for peer in witness.neighbors)

    def lose_victim(seen: Observation) -> Observation:
        return replace(seen, neighbors=neighbors) if seen.id == witness.id else seen

    assert diagnose(edited(survey, lose_victim)).health is health
