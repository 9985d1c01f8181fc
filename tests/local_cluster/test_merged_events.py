"""Tests of the merged events of real servers."""

import json
import time
from collections.abc import Iterable, Iterator
from itertools import takewhile
from pathlib import Path
from typing import Any

import pytest

from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.merged_events import WINDOW_S, MergedEvents
from raftsim.raft.roles import CANDIDATE, FOLLOWER, LEADER
from raftsim.trace.events import CRASH, DELIVER, ROLE, START
from tests.polling import wait_until

pytestmark = [pytest.mark.integration, pytest.mark.live]


def follow(events: MergedEvents) -> Iterator[list[str]]:
    """Yield batches of lines. `MergedEvents.follow` never blocks, so poll it instead of spinning."""
    for lines in events.follow():
        if not lines:
            time.sleep(WINDOW_S)
        yield lines


def roles_and_crashes(events: MergedEvents) -> Iterator[tuple[str, str, int]]:
    """(server, role, term) of each new role, and (server, CRASH, 0) of each crash, as they come."""
    for lines in follow(events):
        for record in map(json.loads, lines):
            if record.get("kind") == ROLE:
                yield record["node"], record["fields"]["role"], record["fields"]["term"]
            elif record.get("kind") == CRASH:
                yield record["node"], CRASH, 0


def test_leader_crash_event_precedes_election_events(tmp_path: Path) -> None:
    cluster = LocalCluster.create(tmp_path / "cluster", ClusterSpec(3, http_port=0, rpc_port=0), tied=True)
    try:
        cluster.start()
        with MergedEvents(cluster) as events:
            seen = roles_and_crashes(events)
            for _ in range(3):  # each round is a chance for the election to start before the crash is detected
                leader = cluster.await_leader(60)
                assert leader is not None
                term = next(term for server, role, term in seen if (server, role) == (leader.name, LEADER))
                cluster.kill(leader.name)
                before = takewhile((leader.name, CRASH, 0).__ne__, seen)
                campaigns = {event[1:] for event in before if event[1] != FOLLOWER and event[2] >= term}
                # A candidate in the leader's own term is a rival from the earlier election.
                assert campaigns <= {(CANDIDATE, term)}
                cluster.restart(leader.name)
    finally:
        cluster.destroy()


def test_subscriber_receives_heartbeats_without_duplicate_start_events(tmp_path: Path) -> None:
    def records(lines: Iterable[list[str]]) -> Iterator[dict[str, Any]]:
        return (record for some in lines for record in map(json.loads, some) if "kind" in record)

    cluster = LocalCluster.create(tmp_path / "cluster", ClusterSpec(3, http_port=0, rpc_port=0), tied=True)
    try:
        cluster.start()
        with MergedEvents(cluster) as events:
            while sum(record["kind"] == START for record in records(events.recorded())) < 3:
                cluster.await_leader(60)
            starts = pings = heartbeats = 0
            for record in records(follow(events)):
                starts += record["kind"] == START
                if record["kind"] == DELIVER and record["fields"]["type"] == "Ping":
                    pings += 1
                elif record["kind"] == DELIVER:
                    heartbeats += pings > 24  # after four seconds, the cluster is idle
                if heartbeats > 20:
                    break
            assert starts == 3
    finally:
        cluster.destroy()


def test_delayed_bootstrap_emits_one_start_event(tmp_path: Path) -> None:
    cluster = LocalCluster.create(tmp_path / "cluster", ClusterSpec(2, http_port=0, rpc_port=0), tied=True)

    def records_of_n1(kind: str) -> list[Any]:
        records = [json.loads(line) for lines in events.recorded() for line in lines]
        return [record["fields"] for record in records if (record.get("node"), record.get("kind")) == ("n1", kind)]

    try:
        cluster.start_together(["n1"])
        with MergedEvents(cluster) as events:
            wait_until(lambda: records_of_n1(START))
            cluster.start_together(["n2"])
            wait_until(lambda: any(write["first_index"] == 2 for write in records_of_n1("write")))
            assert len(records_of_n1(START)) == 1
            assert records_of_n1("write")[0]["first_index"] == 1
    finally:
        cluster.destroy()
