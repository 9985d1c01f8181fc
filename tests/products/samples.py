"""Output of Nomad, Consul, Vault and etcd in the forms that their documentation describes. All names are made up."""

import json
from typing import Any, Final

IDS: Final = tuple(f"{digit * 8}-0000-4000-8000-{digit * 12}" for digit in "abc")


def _shown(value: Any) -> str:
    return json.dumps(value, indent=2) + "\n"


NOMAD_CONFIGURATION: Final = _shown(
    {
        "Index": 0,
        "Servers": [
            {"Address": f"10.1.0.{n}:4647", "ID": id, "Leader": n == 2, "Node": f"oslo-{n}.north", "RaftProtocol": 3}
            | {"Voter": n != 3}
            for n, id in enumerate(IDS, 1)
        ],
    }
)
NOMAD_HEALTH: Final = _shown(
    {
        "FailureTolerance": 0,
        "Healthy": False,
        "Servers": [
            {"Address": f"10.1.0.{n}:4647", "Healthy": n != 1, "ID": id, "LastContact": f"{n}0ms", "LastIndex": 90}
            | {"Leader": n == 2, "Name": f"oslo-{n}.north", "SerfStatus": "failed" if n == 1 else "alive"}
            | {"Version": "1.9.3", "Voter": n != 3}
            for n, id in enumerate(IDS, 1)
        ],
    }
)
NOMAD_TABLE: Final = f"""\
Node          ID                                    Address        State     Voter  RaftProtocol
oslo-1.north  {IDS[0]}  10.1.0.1:4647  follower  true   3
oslo-2.north  {IDS[1]}  10.1.0.2:4647  leader    true   3
oslo-3.north  {IDS[2]}  10.1.0.3:4647  follower  false  3
"""
CONSUL_CONFIGURATION: Final = _shown(
    {
        "Servers": [
            {"ID": id, "Node": f"rome{n}", "Address": f"10.2.0.{n}:8300", "Leader": n == 1, "ProtocolVersion": "3"}
            | {"Voter": True, "LastIndex": 41}
            for n, id in enumerate(IDS, 1)
        ],
        "Index": 0,
    }
)
CONSUL_STATE: Final = _shown(
    {
        "Healthy": True,
        "Leader": IDS[0],
        "Servers": {
            id: {
                "ID": id,
                "Name": f"rome{n}",
                "Address": f"10.2.0.{n}:8300",
                "NodeStatus": "alive",
                "Version": "1.20.1",
            }
            | {"LastContact": "8ms", "RedundancyZone": "Rome-A", "Status": "leader" if n == 1 else "voter"}
            for n, id in enumerate(IDS, 1)
        },
    }
)
CONSUL_TABLE: Final = f"""\
Node   ID                                    Address        State     Voter  RaftProtocol Commit Index  Trails Leader By
rome1  {IDS[0]}  10.2.0.1:8300  leader    true   3            41            -
rome2  {IDS[1]}  10.2.0.2:8300  follower  true   3            41            0 commits
rome3  {IDS[2]}  10.2.0.3:8300  follower  true   3            40            1 commits
"""
VAULT_PEERS: Final = _shown(
    {
        "request_id": "00000000-1111-4222-8333-444444444444",
        "lease_id": "",
        "data": {
            "config": {
                "index": 0,
                "servers": [
                    {"address": f"10.3.0.{n}:8201", "leader": n == 3, "node_id": f"Safe_{n}", "protocol_version": "3"}
                    | {"voter": True}
                    for n in (1, 2, 3)
                ],
            }
        },
        "warnings": None,
    }
)
VAULT_STATE: Final = _shown(
    {
        "healthy": True,
        "leader": "Safe_3",
        "servers": {
            f"Safe_{n}": {"id": f"Safe_{n}", "name": f"Safe_{n}", "address": f"10.3.0.{n}:8201", "version": "1.18.1"}
            | {"node_status": "alive", "status": "leader" if n == 3 else "voter", "last_contact": "1.5s"}
            for n in (1, 2, 3)
        },
    }
)
VAULT_TABLE: Final = """\
Node      Address          State       Voter
----      -------          -----       -----
Safe_1    10.3.0.1:8201    follower    true
Safe_2    10.3.0.2:8201    follower    true
Safe_3    10.3.0.3:8201    leader      true
"""
ETCD_MEMBERS: Final = json.dumps(
    {
        "header": {"cluster_id": 77, "member_id": 17, "raft_term": 4},
        "members": [
            {"ID": 17, "name": "lima1", "peerURLs": ["https://10.4.0.1:2380"], "clientURLs": ["https://10.4.0.1:2379"]},
            {"ID": 2**64 - 1, "name": "lima2", "peerURLs": ["https://10.4.0.2:2380"], "clientURLs": []},
            {"ID": 19, "name": "lima3", "peerURLs": ["https://10.4.0.3:2380"], "isLearner": True},
        ],
    }
)
ETCD_STATUS: Final = json.dumps(
    [
        {"Endpoint": f"https://10.4.0.{n}:2379", "Status": {"header": {"member_id": id}, "version": "3.5.17"}}
        for n, id in ((1, 17), (2, 2**64 - 1))
    ]
).replace('"version"', '"leader": 17, "raftTerm": 4, "version"')
ETCD_MEMBERS_SIMPLE: Final = """\
11, started, lima1, https://10.4.0.1:2380, https://10.4.0.1:2379, false
ffffffffffffffff, started, lima2, https://10.4.0.2:2380, , false
13, unstarted, , https://10.4.0.3:2380, , true
"""
ETCD_STATUS_SIMPLE: Final = """\
https://10.4.0.1:2379, 11, 3.5.17, 20 kB, true, false, 4, 9, 9,\x20
https://10.4.0.2:2379, ffffffffffffffff, 3.5.17, 20 kB, false, false, 4, 9, 9, memberID:17 alarm:NOSPACE\x20
"""


def as_table(titles: str, rows: str) -> str:
    """The output of etcdctl with `-w table`."""
    cells = [[cell.strip() for cell in row.split(",")] for row in (titles, *rows.splitlines())]
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    rule = "+".join(["", *("-" * (width + 2) for width in widths), ""])
    head, *lines = [
        "|".join(["", *(f" {cell:>{width}} " for cell, width in zip(row, widths, strict=True)), ""]) for row in cells
    ]
    return "\n".join([rule, head, rule, *lines, rule, ""])


NOMAD_MEMBERS: Final = """\
Name          Address   Port  Status  Leader  Raft Version  Build  Datacenter  Region
oslo-1.north  10.1.0.1  4648  failed  false   3             1.9.3  dc1         north
oslo-2.north  10.1.0.2  4648  alive   true    3             1.9.3  dc1         north
oslo-3.north  10.1.0.3  4648  alive   false   3             1.9.3  dc1         north
"""

_TIMES: Final = {"count": 40, "min_ms": 0.3, "median_ms": 0.8, "p90_ms": 1.5, "p99_ms": 4.0, "max_ms": 9.0}
RAFTSIM_STATUS: Final = _shown(
    {
        "name": "n1",
        "leader": "10.5.0.1:4647",
        "configuration": {
            "servers": [
                {
                    "id": f"10.5.0.{n}:4647",
                    "address": f"10.5.0.{n}:4647",
                    "name": f"n{n}",
                    "voter": True,
                    "alive": n < 3,
                }
                for n in (1, 2, 3)
            ]
        },
        "followers": [{"id": f"10.5.0.{n}:4647", "last_contact_s": 0.01} for n in (2, 3)],
        "measured": {"syncs": _TIMES, "round_trips": [{"id": "10.5.0.2:4647", **_TIMES}]},
    }
)
