"""/v1/operator/autopilot/, byte for byte: what cases/autopilot.yaml does not have already."""

import json
from dataclasses import asdict, replace
from typing import Any

import pytest

from raftsim import __version__
from raftsim.http.http_server import HttpServer
from raftsim.http.nomad_version import semantic_version
from raftsim.machine.autopilot_config import AutopilotConfig, set_command
from raftsim.server.requests import LEADERSHIP_LOST, NO_LEADER, Command, Query, ReadStatus
from tests.http.contract import JSON, REFUSED, TEXT, UNKNOWN, Case, check, names
from tests.http.fakes import ADDRESSES, FakeAgent, exchange, ok, refused, status_of, unknown

CONFIGURATION = "/v1/operator/autopilot/configuration"
HEALTH = "/v1/operator/autopilot/health"
GET, PUT = f"GET {CONFIGURATION}", f"PUT {CONFIGURATION}"
READ = Query(("autopilot",))
UNMARSHAL = "json: cannot unmarshal"
TIMES = ("last_contact_threshold_ns", "server_stabilization_time_ns", "modify_index")
ZERO = AutopilotConfig(0, 0, cleanup_dead_servers=False, max_trailing_logs=0)
ALL = AutopilotConfig(
    last_contact_threshold_ns=-(10**9),
    server_stabilization_time_ns=90 * 10**9,
    max_trailing_logs=7,
    min_quorum=3,
    enable_redundancy_zones=True,
    disable_upgrade_migration=True,
    enable_custom_upgrades=True,
)
NO_EFFECT = "The Nomad Enterprise settings are stored but have no effect."
EVERY_KEY = (
    '{"lastcontactthreshold": "-1s", "ServerStabilizationTime": "1m30s", "CleanupDeadServers": true,'
    '"MaxTrailingLogs": 7, "MINQUORUM": 3, "EnableRedundancyZones": true, "DisableUpgradeMigration": true,'
    '"EnableCustomUpgrades": true}'
)


def shown(contact: str = "200ms", stable: str = "10s", modified: int = 1) -> str:
    return (
        f'{{"LastContactThreshold":"{contact}","ServerStabilizationTime":"{stable}","CleanupDeadServers":true,'
        '"MaxTrailingLogs":250,"MinQuorum":0,"EnableRedundancyZones":false,"DisableUpgradeMigration":false,'
        f'"EnableCustomUpgrades":false,"CreateIndex":1,"ModifyIndex":{modified}}}'
    )


def config(**changes: Any) -> Any:
    return ok(asdict(AutopilotConfig(**changes)))


def sets(config: AutopilotConfig, cas: int | None = None) -> Command:
    return Command(set_command(config, cas))


DEFAULT = config()
DONE, CONFLICT = ok({"applied": True, "index": 9}), ok({"applied": False, "index": 4})

CONFIGURATIONS = [
    Case(GET, 200, shown(), JSON, READ, DEFAULT),
    Case(f"{GET}?stale", 200, shown(), JSON, Query(("autopilot",), stale=True), DEFAULT),
    *(
        Case(GET, 200, shown(*texts), JSON, READ, config(**dict(zip(TIMES, numbers, strict=True))))
        for texts, numbers in [
            (("-1s", "36h0m0s", 8), (-(10**9), 36 * 3600 * 10**9, 8)),
            (("1.5ms", "1m30s", 1), (1_500_000, 90 * 10**9, 1)),
        ]
    ),
    Case(f"{GET}?region=mars", 500, "No path to region", TEXT),
    Case(GET, 500, "No cluster leader", REFUSED, READ, refused(NO_LEADER)),
    Case(f"{GET}/", 404, ""),
    Case("GET /v1/operator/autopilot", 404, ""),
    *(Case(f"{method} {CONFIGURATION}", 404, "Invalid method", TEXT) for method in ("DELETE", "POST", "TRACE")),
]

CHANGES = [
    *(
        Case(PUT, 200, "true", JSON, sets(wanted), DONE, body)
        for body, wanted in [
            ("{}", ZERO),
            ("null", ZERO),
            ('{"CreateIndex": 7, "Other": [1]} and what follows', ZERO),
            ('{"LastContactThreshold": "", "MinQuorum": null}', ZERO),
        ]
    ),
    Case(PUT, 200, "true", {**JSON, "X-Raftsim-Note": NO_EFFECT}, sets(ALL, None), DONE, EVERY_KEY),
    Case(f"{PUT}?cas=4", 200, "true", JSON, sets(ZERO, 4), DONE, "{}"),
    Case(f"{PUT}?cas=0", 200, "false", JSON, sets(ZERO, 0), CONFLICT, "{}"),
    Case(PUT, 500, "No cluster leader", REFUSED, sets(ZERO), refused(NO_LEADER), "{}"),
    Case(PUT, 500, "leadership lost while committing log", UNKNOWN, sets(ZERO), unknown(LEADERSHIP_LOST), "{}"),
    *(
        Case(PUT, 400, f"Error parsing autopilot config: {problem}", TEXT, send=body)
        for body, problem in [
            ("x", "invalid character 'x' looking for beginning of value"),
            ("[]", "json: cannot unmarshal array into Go value of type structs.AutopilotConfig"),
            (
                '{"ServerStabilizationTime": true}',
                f"{UNMARSHAL} bool into Go struct field .ServerStabilizationTime of type string",
            ),
            (
                '{"CleanupDeadServers": "true"}',
                f"{UNMARSHAL} string into Go struct field .CleanupDeadServers of type bool",
            ),
            ('{"MaxTrailingLogs": -1}', f"{UNMARSHAL} number -1 into Go struct field .MaxTrailingLogs of type uint64"),
            (
                '{"MaxTrailingLogs": 2.5}',
                f"{UNMARSHAL} number 2.5 into Go struct field .MaxTrailingLogs of type uint64",
            ),
            ('{"MinQuorum": "3"}', f"{UNMARSHAL} string into Go struct field .MinQuorum of type uint"),
            ('{"MinQuorum": []}', f"{UNMARSHAL} array into Go struct field .MinQuorum of type uint"),
            ('{"LastContactThreshold": "-1.5"}', 'time: missing unit in duration "-1.5"'),
            ('{"LastContactThreshold": "5s3"}', 'time: missing unit in duration "5s3"'),
            ('{"LastContactThreshold": "5 s"}', 'time: unknown unit " s" in duration "5 s"'),
            ('{"LastContactThreshold": "soon"}', 'time: invalid duration "soon"'),
            ('{"LastContactThreshold": "1s-"}', 'time: unknown unit "s-" in duration "1s-"'),
            ('{"LastContactThreshold": ".s"}', 'time: invalid duration ".s"'),
            ('{"LastContactThreshold": "9999999999h"}', 'time: invalid duration "9999999999h"'),
        ]
    ),
    *(
        Case(
            PUT,
            200,
            "true",
            JSON,
            sets(replace(ZERO, max_trailing_logs=count)),
            DONE,
            f'{{"MaxTrailingLogs": {count}}}',
        )
        for count in (0, 2**64 - 2048)  # the largest uint64 that a float represents exactly
    ),
    *(
        Case(
            PUT,
            400,
            f"Error parsing autopilot config: {UNMARSHAL} {value} into Go struct field .{key} of type {type}",
            TEXT,
            send=f'{{"{key}": {number}}}',
        )
        for key, type, number, value in [
            ("MaxTrailingLogs", "uint64", 2**64, "number 1.84467e+19"),
            ("MinQuorum", "uint", 10**20, "number 1e+20"),
            ("CleanupDeadServers", "bool", 1, "number"),
        ]
    ),
    *(
        Case(PUT, 200, "true", {**JSON, "X-Raftsim-Note": NO_EFFECT}, sets(wanted), DONE, f'{{"{key}": true}}')
        for key, wanted in [
            ("EnableRedundancyZones", replace(ZERO, enable_redundancy_zones=True)),
            ("DisableUpgradeMigration", replace(ZERO, disable_upgrade_migration=True)),
            ("EnableCustomUpgrades", replace(ZERO, enable_custom_upgrades=True)),
        ]
    ),
]


def server(**changes: Any) -> dict[str, Any]:
    found = {
        "id": ADDRESSES[0],
        "address": ADDRESSES[0],
        "name": "n1.global",
        "leader": True,
        "voter": True,
        "alive": True,
        "healthy": True,
        "trouble": "",
        "last_contact_s": 0.0,
        "last_term": 2,
        "last_index": 14,
        "stable_since_ns": 1_767_323_044_500_000_000,
    }
    return {**found, **changes}


def health(*, healthy: bool, tolerance: int, servers: list[dict[str, Any]], voters: list[str]) -> Any:
    seen = {"healthy": healthy, "failure_tolerance": tolerance, "servers": servers, "voters": voters}
    return ok(status_of(autopilot=seen))


SECOND = server(
    id="b",
    address=ADDRESSES[1],
    name=None,
    leader=False,
    voter=False,
    alive=True,  # for the autopilot, a minute longer than for the failure detector
    healthy=False,
    last_contact_s=0.0451,
)
FIRST_SHOWN = (
    '{"LastContact":"0s","ID":"127.0.0.1:4647","Name":"n1.global","Address":"127.0.0.1:4647","SerfStatus":"alive",'
    f'"Version":"{semantic_version(__version__)}","Leader":true,"LastTerm":2,"LastIndex":14,"Healthy":true,"Voter":true,'
    '"StableSince":"2026-01-02T03:04:05Z"}'
)
SECOND_SHOWN = (
    '{"LastContact":"45.1ms","ID":"b","Name":"(unknown)","Address":"127.0.0.1:4657","SerfStatus":"failed",'
    f'"Version":"{semantic_version(__version__)}","Leader":false,"LastTerm":2,"LastIndex":14,"Healthy":false,"Voter":false,'
    '"StableSince":"2026-01-02T03:04:05Z"}'
)
ALONE = health(healthy=True, tolerance=0, servers=[server()], voters=[ADDRESSES[0]])
UNHEALTHY = health(healthy=False, tolerance=1, servers=[server(), SECOND], voters=[ADDRESSES[0]])
EMPTY = '{"FailureTolerance":0,"Healthy":false,"Leader":"","Servers":null,"Voters":[]}'
ASKS = ReadStatus(leader=True)

HEALTHS = [
    Case(
        f"GET {HEALTH}",
        200,
        f'{{"FailureTolerance":0,"Healthy":true,"Leader":"{ADDRESSES[0]}","Servers":[{FIRST_SHOWN}],'
        f'"Voters":["{ADDRESSES[0]}"]}}',
        JSON,
        ASKS,
        ALONE,
    ),
    Case(
        f"GET {HEALTH}?stale&pretty",
        429,
        "{\n"
        '    "FailureTolerance": 1,\n'
        '    "Healthy": false,\n'
        f'    "Leader": "{ADDRESSES[0]}",\n'
        '    "Servers": [\n'
        f"        {FIRST_SHOWN},\n"
        f"        {SECOND_SHOWN}\n"
        "    ],\n"
        '    "Voters": [\n'
        f'        "{ADDRESSES[0]}"\n'
        "    ]\n"
        "}\n",
        TEXT,
        ASKS,
        UNHEALTHY,
    ),
    Case(f"GET {HEALTH}", 500, "No cluster leader", REFUSED, ASKS, refused(NO_LEADER)),
]


@pytest.mark.parametrize("case", CONFIGURATIONS + CHANGES + HEALTHS, ids=names)
async def test_contract(server: HttpServer, agent: FakeAgent, case: Case) -> None:
    await check(server, agent, case)


@pytest.mark.parametrize(
    "outcome", [ok(status_of(autopilot=None)), health(healthy=False, tolerance=0, servers=[], voters=[])]
)
async def test_health_is_retried_if_new_leader_has_no_report(
    server: HttpServer, agent: FakeAgent, outcome: Any
) -> None:
    agent.outcome = outcome
    reply = await exchange(server.port, f"GET {HEALTH}")
    assert (reply.status, reply.body) == ("HTTP/1.1 429 Too Many Requests", EMPTY.encode())
    assert agent.asked == [ASKS, Query(("autopilot",)), ASKS]


async def test_health_rounds_stable_since_but_not_last_contact(server: HttpServer, agent: FakeAgent) -> None:
    follower = {**SECOND, "last_contact_s": 2.5, "stable_since_ns": 1_767_323_044_499_999_999}
    agent.outcome = health(healthy=True, tolerance=0, servers=[follower], voters=[])
    [report] = json.loads((await exchange(server.port, f"GET {HEALTH}")).body)["Servers"]
    assert (report["LastContact"], report["StableSince"]) == ("2.5s", "2026-01-02T03:04:04Z")


@pytest.mark.parametrize(
    ("outcome", "content_type"), [(ALONE, "application/json"), (UNHEALTHY, "text/plain; charset=utf-8")]
)
async def test_compressed_health_keeps_its_content_type(
    server: HttpServer, agent: FakeAgent, outcome: Any, content_type: str
) -> None:
    agent.outcome = outcome
    reply = await exchange(server.port, f"GET {HEALTH}", headers=["Accept-Encoding: gzip"])
    assert (reply.headers["Content-Encoding"], reply.headers.get("Content-Type")) == ("gzip", content_type)
