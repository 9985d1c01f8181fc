"""The recordings contain each format that 0.6.0 added, and this version reads it. See record_since_0_6.py."""

import json
from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest

from raftsim.agent import config
from raftsim.base import system
from raftsim.machine.base import run_to_completion
from raftsim.network.wire.discovery_messages import decode_answer, decode_discovery_request
from raftsim.network.wire.frames import HEADER_BYTES
from raftsim.network.wire.message_codec import decode
from raftsim.scenario.language.load import load
from raftsim.trace.event_json import plain
from tests.compatibility.shop import NUMBERS, EarlierOrder, EarlierShop, Order, Shop
from tests.compatibility.stored import (
    COMMIT_INPUTS,
    HERE,
    ZONES_RESULTS,
    check_swarm_plan,
    copy,
    field_names,
    has_all_of,
    log_of,
    parse_yaml,
    raftsim,
    read,
    records_of,
    unpack_cluster,
)

SINCE_0_6_0 = sorted(path.parent for path in COMMIT_INPUTS.glob("*/faults"))
assert SINCE_0_6_0
pytestmark = pytest.mark.parametrize("commit", SINCE_0_6_0, ids=lambda path: path.name)


# A local cluster with injected faults


@pytest.fixture
def cluster_dir(commit: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    return unpack_cluster(commit / "faults", tmp_path, monkeypatch)


def faults_in(status: Any) -> list[Any]:
    """Return every server's faults, without their descriptions, whose wording isn't public."""
    faults = (fault for server in status for fault in server["faults"])
    return [{key: value for key, value in fault.items() if key != "description"} for fault in faults]


def current_faults() -> list[Any]:
    return faults_in(json.loads(raftsim("cluster", "status", "-name=stored", "-json")))


def test_injected_faults_are_listed(commit: Path, cluster_dir: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """An unreadable file is treated as having no faults, so only this comparison reveals a format change."""
    stored = faults_in(read(commit / "faults/status.json"))
    assert {fault["kind"] for fault in stored} == {"isolate", "link", "disk", "clock", "slow"}
    *_, boot = (cluster_dir / "n1/pid").read_text().split()
    monkeypatch.setattr(system, "boot_id", lambda: boot)  # Faults end with the boot in which they were injected.
    assert has_all_of(current_faults(), stored)


def test_heal_restores_the_flipped_bit(cluster_dir: Path) -> None:
    data_dir = cluster_dir / "n3/data"
    raftsim("operator", "raft", "logs", data_dir, code=1)
    raftsim("cluster", "heal", "-all", "-name=stored")
    assert log_of(data_dir)
    assert current_faults() == []


@pytest.mark.usefixtures("cluster_dir")
def test_logged_faults_become_the_same_steps(commit: Path) -> None:
    """The other steps depend on the servers' logs, which aren't stored, so the recording is incomplete."""
    verbs = {"link", "heal", "partition", "disk", "clock", "slow"}
    scenarios = (commit / "faults/recorded.yaml").read_text(), raftsim("record", "-name=stored", code=1)
    stored, found = ([step for step in parse_yaml(text)["steps"] if verbs & step.keys()] for text in scenarios)
    assert {verb for step in stored for verb in step} == verbs
    assert found == stored


def test_agent_keeps_fast_first_election_off(cluster_dir: Path) -> None:
    assert not config.load([cluster_dir / "n1/agent.json"], {}, dev=False).settings.fast_first_election


# Plain classes


@pytest.mark.parametrize(("shop", "order"), [(Shop, Order), (EarlierShop, EarlierOrder)])
def test_snapshot_is_read_with_and_without_its_default_fields(commit: Path, shop: type, order: type) -> None:
    machine = shop().__machine__()
    run_to_completion(machine.restore([(commit / "shop.bin").read_bytes()]))
    assert asdict(machine.state) == asdict(shop(list(map(order, NUMBERS))))


# Messages, traces, scenarios, plans, and results

VOTE_FIELDS = {"Vote.incarnation", "VoteReply.candidate_incarnation"}
JOIN_FIELDS = {"DiscoveryRequest.indirect", "Answer.is_stranger"}
DISCOVERY_DECODERS = {"DiscoveryRequest": decode_discovery_request, "Answer": decode_answer}


def test_messages_keep_their_new_fields(commit: Path) -> None:
    text = (commit / "votes-and-joins.jsonl").read_text()
    text = text.replace(', "predates_removals": true', "").replace('"reported_stage"', '"stage"')
    stored = [json.loads(line) for line in text.splitlines()]
    assert set(field_names(stored)) >= VOTE_FIELDS | JOIN_FIELDS
    for message in stored:
        decoder = DISCOVERY_DECODERS.get(message["fields"]["type"], decode)
        assert has_all_of(plain(decoder(bytes.fromhex(message["frame"])[HEADER_BYTES:])), message["fields"])


def test_trace_with_the_new_fields_is_checked(commit: Path) -> None:
    trace = commit / "zones.jsonl.gz"
    assert VOTE_FIELDS | {"Query.data_only"} <= set(field_names([record.fields for record in records_of(trace)]))
    raftsim("judge", trace)


def test_scenario_with_two_versions_runs(commit: Path, tmp_path: Path) -> None:
    copy(HERE, tmp_path, "shop.py", "commits/deploy.yaml")
    raftsim("run", tmp_path / "deploy.yaml", "-seed=1")
    raftsim("judge", commit / "deploy.jsonl.gz")


def key_paths(value: Any) -> Iterator[str]:
    """Yield the path of every key in a JSON value, without the positions in lists."""
    if isinstance(value, list):
        for item in value:
            yield from key_paths(item)
    elif isinstance(value, dict):
        for key, item in value.items():
            yield key
            yield from (f"{key}.{path}" for path in key_paths(item))


@pytest.mark.integration
@pytest.mark.parametrize("name", ZONES_RESULTS)
def test_result_keeps_its_figures(commit: Path, name: str) -> None:
    """raftsim never reads these results, but other programs do."""
    file = COMMIT_INPUTS / "zones.yaml"
    assert load(str(file)).cluster.product_zones == {"Basement of the lab": "lab"}
    command, *options = ZONES_RESULTS[name]
    stored, found = read(commit / name), json.loads(raftsim(command, file, *options))
    assert stored.keys() - {"judge"} <= found.keys()
    assert set(key_paths(stored["figures"])) <= set(key_paths(found["figures"]))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("every-trigger.yaml", "toggle_votes regrow subject delay_s joint_commit rollback installed_change"),
        ("strangers.yaml", "balancer strangers: calm_start fast_first_election replace_disk delay_s"),
    ],
    ids=["protocol", "agent"],
)
def test_swarm_plan_keeps_its_keys(commit: Path, name: str, words: str) -> None:
    check_swarm_plan(commit / name, words)
