"""Handwritten records and answers for testing the grader. Server `k` has the ID `id-k`, and server 0 is the leader."""

from collections.abc import Iterable

from tests.trials import network
from tests.trials.cluster import Json, Member
from tests.trials.cluster_spec import ClusterSpec
from tests.trials.outages.record import Answer, Record, ServerState
from tests.trials.truth import Truth

NO_LEADER = Truth(writable=False)


def truth(
    *, behind: Iterable[int] = (), members: Iterable[int] = range(3), leader: int = 0, writable: bool = True
) -> Truth:
    rows = [
        Member(f"id-{index}", f"{network.server_ip(index)}:2380", voter=True, leader=index == leader, server=index)
        for index in members
    ]
    return Truth(writable, leader, rows, [row.server for row in rows if row.server not in behind])


def record(victims: dict[str, list[int]], before: Truth, after: Truth | None = None) -> Record:
    killed = victims.get("killed", []) + victims.get("quorum-down", [])
    servers = [ServerState([f"id-{index}"], [network.server_ip(index)], index not in killed) for index in range(3)]
    return Record(ClusterSpec("etcd", ["n0", "n1", "n2"]), victims, 0, servers, before, after or before, [])


def answer(health: str, *findings: Json, queried: Iterable[int] = range(3), **fields: object) -> Answer:
    writable = {"outage": "no", "unknown": "unknown"}.get(health, "yes")
    document = {"Health": health, "Writable": writable, "Leader": None, "Tolerance": None, "Findings": list(findings)}
    indexes = list(queried)
    return Answer("one" if len(indexes) == 1 else "all", indexes, document | fields)


def finding(name: str, *servers: int | str, steps: Iterable[Json] = (), confidence: str = "proven") -> Json:
    references = [server if isinstance(server, str) else f"id-{server}" for server in servers]
    return {"Class": name, "Servers": references, "Confidence": confidence, "Steps": list(steps)}


def step(command: str, *, destructive: bool = True, condition: str = "") -> Json:
    return {"Description": "Repair it", "Command": command, "Destructive": destructive, "Condition": condition}
