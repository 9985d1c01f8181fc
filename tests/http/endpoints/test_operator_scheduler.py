"""Test reading and replacing /v1/operator/scheduler/configuration."""

import json
from dataclasses import asdict, replace

import pytest

from raftsim.http.http_server import HttpServer
from raftsim.machine.scheduler_config import SCHEDULER, SchedulerConfig
from raftsim.server.requests import Command
from tests.http.fakes import FakeAgent, exchange, ok, status_of

PATH = "/v1/operator/scheduler/configuration"
LIMIT = "NodeLimitForFeasibilityChecks"
LARGEST = 2**63 - 1024  # the largest int64 that a float represents exactly
ZERO = SchedulerConfig(preempt_for_system=False)


@pytest.mark.parametrize(("query", "known_leader", "contact_ns"), [("", True, 0), ("?stale", False, 250_000_000)])
async def test_read(server: HttpServer, agent: FakeAgent, query: str, known_leader: bool, contact_ns: int) -> None:
    agent.state = status_of("follower", last_contact_s=0.25)
    agent.outcome = ok(asdict(SchedulerConfig("spread", modify_index=9)))
    document = json.loads((await exchange(server.port, f"GET {PATH}{query}")).body)
    assert document.pop("SchedulerConfig")["SchedulerAlgorithm"] == "spread"
    assert document == {"Index": 9, "KnownLeader": known_leader, "LastContact": contact_ns, "NextToken": ""}


WRITES = [
    ({}, ZERO),
    (
        {"SchedulerAlgorithm": "spread", "PauseEvalBroker": True},
        replace(ZERO, algorithm="spread", pause_eval_broker=True),
    ),
    ({"PreemptionConfig": {"BatchSchedulerEnabled": True}}, replace(ZERO, preempt_for_batch=True)),
    ({LIMIT: LARGEST}, replace(ZERO, node_limit_for_feasibility_checks=LARGEST)),
]


@pytest.mark.parametrize(("body", "config"), WRITES)
async def test_write_resets_omitted_keys(
    server: HttpServer, agent: FakeAgent, body: object, config: SchedulerConfig
) -> None:
    agent.outcome = ok({"applied": True, "index": 9})
    reply = await exchange(server.port, f"PUT {PATH}?cas=4", json.dumps(body).encode())
    assert (json.loads(reply.body), reply.headers["X-Nomad-Index"]) == ({"Index": 9, "Updated": True}, "9")
    assert agent.asked == [Command(SCHEDULER.command(config, 4))]


INVALID = [
    ({"SchedulerAlgorithm": "random"}, "invalid scheduler algorithm: random"),
    ({"SchedulerAlgorithm": True}, ".SchedulerAlgorithm of type string"),
    ({"PauseEvalBroker": "true"}, ".PauseEvalBroker of type bool"),
    ([], "Error parsing scheduler config"),
    *(({LIMIT: limit}, f".{LIMIT} of type int") for limit in (1.5, -1.5, 2**63, -(2**64), 10**999)),
]


@pytest.mark.parametrize(("body", "error"), INVALID)
async def test_invalid_write_is_rejected(server: HttpServer, agent: FakeAgent, body: object, error: str) -> None:
    reply = await exchange(server.port, f"PUT {PATH}", json.dumps(body).encode())
    assert (reply.status, agent.asked) == ("HTTP/1.1 400 Bad Request", [])
    assert error in reply.body.decode()
