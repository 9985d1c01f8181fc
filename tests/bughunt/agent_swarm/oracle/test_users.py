"""Users of correct servers pass every check, even if the operator discards data."""

import gc
import json
import re
from dataclasses import replace
from math import inf
from pathlib import Path
from random import Random

import pytest
from aiohttp import ClientConnectionResetError
from aiohttp.http import StreamWriter

from raftsim.bughunt.agent_swarm.oracle import results
from raftsim.bughunt.agent_swarm.oracle.request_style import Style
from raftsim.bughunt.agent_swarm.oracle.users import draw_users, validate_user
from raftsim.bughunt.agent_swarm.oracle.writes import Write
from tests.bughunt.agent_swarm.oracle.harness import KEY, SNAPSHOT, running

KINDS = ("client", "http", "lock", "lock", "watch", "blocking", "stream", "monitor", "guest")


@pytest.mark.parametrize(("survivors", "acl"), [(["n1"], True), (["n1", "n2"], False)])
def test_users_outlive_a_recovery_and_a_restore(survivors, acl):
    with running(3, acl=acl) as cluster:
        for kind in KINDS:
            cluster.start(kind, interval_s=0.3, alertness=1.0)
        cluster.world.run(2)
        archive = cluster.request("GET", SNAPSHOT).body
        cluster.oracle.nudge()
        cluster.world.run(0.003)
        cluster.recover(survivors)
        cluster.world.run(1)
        assert cluster.request("PUT", f"{SNAPSHOT}?min_index=5000", body=archive).outcome == "ok"
        assert cluster.finish() == []
        assert cluster.oracle.check() is None
    assert not cluster.oracle.undecided
    assert {"write inherited by a recovery", "restore checked", "lock acquired"} <= set(cluster.oracle.facts)


def test_users_outlive_a_rebuild():
    with running() as cluster:
        for kind in KINDS:
            cluster.start(kind, interval_s=0.3)
        cluster.world.run(2)
        cluster.rebuild()
        assert cluster.finish() == []
        assert cluster.oracle.check() is None
    assert cluster.oracle.facts["client outlived its history"]


def test_users_of_a_dead_cluster_are_stalled():
    with running() as cluster:
        cluster.put()
        cluster.world.crash("n1")
        for kind in KINDS:
            cluster.start(kind)
        assert len(cluster.finish()) == len(KINDS)


def test_a_request_is_not_resent_after_a_disconnect():
    with running() as cluster:

        async def steps(user):
            await user.send("GET", "/v1/status/leader")
            cluster.world.pause("n1")
            cluster.world.timeline.at(cluster.world.now + 1, cluster.world.crash, "n1")
            return [(await user.send("DELETE", "/v1/var/other")).outcome for _ in range(2)]

        assert cluster.script("http", steps) == ["unknown", "refused"]


def test_a_broken_upload_is_not_a_violation(monkeypatch):
    def fail(_writer):
        raise ClientConnectionResetError

    async def upload(user):
        reply = await user.api.request("n1", "PUT", "/v1/var/other", body=b"{}", style=Style(expects_continue=True))
        gc.collect()
        return reply

    with running() as cluster:
        monkeypatch.setattr(StreamWriter, "send_headers", fail)
        assert cluster.script("http", upload).outcome == "unknown"


def test_drawn_users_are_valid_json():
    for seed in range(100):
        for description in json.loads(json.dumps(draw_users(Random(seed)))):
            validate_user(description)


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"kind": []}, "kind is one of"),
        ({"burst": 1.5}, "burst must be an integer from 1 to 100"),
        ({"interval_s": 0}, "interval_s must be a number"),
        ({"session": 1}, "true or false"),
        ({"color": "red"}, "unknown key"),
    ],
)
def test_invalid_users_are_rejected(changes, message):
    with pytest.raises(ValueError, match=message):
        validate_user({"kind": "http", **changes})


def test_the_manual_lists_every_check():
    docs = Path(__file__).parents[4] / "docs"
    page = (docs / "reference/checks.md").read_text("utf-8")
    section = page.partition("## Checks of what users observe")[2].partition("\n#")[0]
    promises = "".join(re.findall(r"(?m)^\|.*", (docs / "explanation/guarantees.md").read_text("utf-8")))
    checks = [value for name, value in vars(results).items() if name.isupper() and isinstance(value, str)]
    assert re.findall(r"(?m)^- `(.+?)`:", section) == [check for check in checks if f"`{check}`" not in promises]


def test_inherited_delete_is_not_attributed_to_a_request_from_after_the_recovery():
    with running() as cluster:
        first, second = Write("delete", KEY), Write("delete", KEY)
        cluster.put()
        cluster.script("http", lambda user: user.write(first))
        first.outcome, first.settled_at = "unknown", inf  # as if its response had been lost
        cluster.put()
        sent_at = cluster.world.now
        cluster.recover(["n1"])
        cluster.script("http", lambda user: user.write(second))
        calls = cluster.oracle.requested.writes
        calls[second] = replace(calls[second], sent_at=sent_at)  # as if it had waited for the recovery
        assert cluster.oracle.check() is None
