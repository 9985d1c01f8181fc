"""Outcomes are never guessed, keys that don't apply say why, and commands survive the shell."""

import json
import subprocess
import sys
from email.message import Message
from pathlib import Path
from unittest.mock import Mock

import pytest

from raftsim.cli.dashboard.actions import Actions, NotApplicable
from raftsim.cli.dashboard.cluster_view import ClusterView
from raftsim.cli.dashboard.keyboard import Key
from raftsim.cli.dashboard.shell_commands import cluster_command, program, wrap_command
from raftsim.local_cluster.api_requests import Outcome, send
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import MACHINE, ClusterSpec
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.product_node import ApiRequest
from tests.cli.dashboard.views import view_of

HEALTHY = view_of("leader follower follower")


@pytest.fixture
def cluster(tmp_path: Path) -> LocalCluster:
    return LocalCluster.create(tmp_path / "c", ClusterSpec())


@pytest.mark.parametrize(
    ("response", "expected"),
    [
        ((200, ""), Outcome.OK),
        ((500, "refused"), Outcome.REFUSED),
        ((500, "unknown"), Outcome.UNKNOWN),
        ((500, ""), Outcome.UNKNOWN),
        ((403, ""), Outcome.REFUSED),
        (ConnectionRefusedError(), Outcome.REFUSED),
        (ConnectionResetError(), Outcome.UNKNOWN),
        (TimeoutError(), Outcome.UNKNOWN),
    ],
)
def test_outcome(
    cluster: LocalCluster, monkeypatch: pytest.MonkeyPatch, response: tuple[int, str] | OSError, expected: Outcome
) -> None:
    def respond(*_: object) -> tuple[int, bytes, Message]:
        if isinstance(response, OSError):
            raise response
        headers = Message()
        if response[1]:
            headers["X-Raft-Outcome"] = response[1]
        return response[0], b"reason", headers

    monkeypatch.setattr(cluster.nodes["n1"], "send", respond)
    assert send(cluster, cluster.nodes["n1"], ApiRequest("PUT", "/"), "done").outcome is expected


@pytest.mark.parametrize(
    ("key", "view", "expected"),
    [
        (Key.KILL, view_of("dead follower candidate"), "no leader to kill. Wait for the election"),
        (Key.ISOLATE, view_of("leader"), "no peers"),
        (Key.ISOLATE, view_of("leader follower follower", isolated="n1"), "already isolated"),
        (Key.RESTART, HEALTHY, "already running"),
        (Key.HEAL, HEALTHY, "no link faults"),
        (Key.WRITE, view_of("dead dead paused"), "No server is responding"),
        (Key.REMOVE, HEALTHY, "no dead peer"),
        (Key.REMOVE, view_of("leader follower paused"), "no dead peer"),
        (Key.REMOVE, view_of("dead dead follower"), "Only a leader can remove n1. Press r"),
        (Key.REMOVE, view_of("leader follower dead", removed="n3"), "n3 has already been removed"),
        (Key.ADD, HEALTHY, "already a voter"),
        (Key.ADD, view_of("leader follower follower", removed="n3", cursor="n2"), "n2 is already a voter"),
        (Key.ADD, view_of("leader follower paused", removed="n3", cursor="n3"), "n3 is paused"),
        (Key.REMOVE, view_of("leader dead follower", removed="n3", cursor="n3"), "n3 isn't a peer"),
        (Key.REMOVE, view_of("dead dead follower", cursor="n3"), "Press Esc and then r to bring n1 back"),
    ],
)
def test_inapplicable_key_is_rejected(cluster: LocalCluster, key: Key, view: ClusterView, expected: str) -> None:
    with pytest.raises(NotApplicable, match=expected):
        Actions(cluster).prepare(key, view)


@pytest.mark.parametrize(
    ("key", "default"), [(Key.KILL, "n1"), (Key.ISOLATE, "n1"), (Key.RESTART, "n3"), (Key.REMOVE, "n3")]
)
@pytest.mark.parametrize("cursor", ["", "n2"])
def test_selection_replaces_the_default_target(cluster: LocalCluster, key: Key, default: str, cursor: str) -> None:
    action = Actions(cluster).prepare(key, view_of("leader follower dead", cursor=cursor))
    assert action.title == f"{key.name.title()} {cursor or default}"


@pytest.mark.parametrize(
    ("key", "view", "outcome"),
    [
        (Key.KILL, view_of("leader follower dead", cursor="n3"), Outcome.NO_EFFECT),
        (Key.ISOLATE, view_of("leader"), Outcome.NO_EFFECT),
        (Key.ISOLATE, view_of("leader follower follower", isolated="n1"), Outcome.NO_EFFECT),
        (Key.RESTART, HEALTHY, Outcome.NO_EFFECT),
        (Key.HEAL, HEALTHY, Outcome.NO_EFFECT),
        (Key.KILL, view_of("dead follower candidate"), Outcome.REFUSED),
    ],
)
def test_fault_without_an_effect_is_not_a_refusal(cluster, key, view, outcome):
    with pytest.raises(NotApplicable) as reason:
        Actions(cluster).prepare(key, view)
    assert reason.value.outcome is outcome


@pytest.mark.parametrize(("cursor", "expected"), [("n2", Outcome.UNKNOWN), ("n3", Outcome.REFUSED)])
def test_failed_restart_is_refused_only_if_the_server_was_down(
    cluster: LocalCluster, monkeypatch: pytest.MonkeyPatch, cursor: str, expected: Outcome
) -> None:
    monkeypatch.setattr(LocalCluster, "restart", Mock(side_effect=ClusterError("failed to start")))
    action = Actions(cluster).prepare(Key.RESTART, view_of("leader follower dead", cursor=cursor))
    assert action.perform().outcome is expected


def test_write_key_is_rejected_with_a_custom_state_machine(tmp_path: Path) -> None:
    cluster = LocalCluster.create(tmp_path / "c", ClusterSpec(config={MACHINE: "counter.py:Counter"}))
    with pytest.raises(NotApplicable, match="custom state machine"):
        Actions(cluster).prepare(Key.WRITE, HEALTHY)


def test_command_selects_this_installation_and_cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("RAFTSIM_HOME", raising=False)
    monkeypatch.setattr(sys, "argv", [str(tmp_path / "my venv" / "raftsim")])
    clusters = tmp_path / ".local" / "state" / "raftsim" / "clusters"
    cluster = LocalCluster.create(clusters / "demo-1", ClusterSpec())
    assert program() == "~/'my venv/raftsim'"
    assert cluster_command(cluster, "heal")[1:] == ("cluster heal",)
    (clusters / "other").mkdir()
    assert cluster_command(cluster, "heal")[1:] == ("cluster heal", "-name=demo-1")


@pytest.mark.parametrize("width", [1, 12, 80])
def test_wrapping_keeps_the_arguments(width: int) -> None:
    script = "\n".join(wrap_command(("printf", "'%s|'", "-d 'a b'", "c"), width))
    assert subprocess.check_output(["sh", "-c", script], text=True) == "-d|a b|c|"


@pytest.mark.parametrize(
    ("status", "index", "value", "is_lost"),
    [
        (200, 7, "1", False),
        (200, 8, "overwritten", False),
        (404, 8, "", False),
        (500, 0, "", False),
        (200, 6, "older", True),
        (404, 1, "", True),
    ],
)
def test_write_checks_the_previous_write(
    cluster: LocalCluster, monkeypatch: pytest.MonkeyPatch, status: int, index: int, value: str, is_lost: bool
) -> None:
    written = 200, json.dumps({"ModifyIndex": 7, "Items": {"value": "1"}}), {}
    read = status, json.dumps({"Items": {"value": value}}), {"X-Nomad-Index": str(index)}
    monkeypatch.setattr(cluster.nodes["n1"], "send", Mock(side_effect=[written, read, written]))
    actions = Actions(cluster)
    actions.prepare(Key.WRITE, HEALTHY).perform()
    assert ("demo=1 was lost" in actions.prepare(Key.WRITE, HEALTHY).perform().message) == is_lost


def test_power_off(cluster):
    action = Actions(cluster).prepare(Key.POWER_OFF, view_of("leader follower follower"))
    assert (action.title, action.command[-1]) == ("Power off n1", "leader")
    assert "cluster node power-off" in action.command
