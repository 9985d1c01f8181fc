"""Run the repair commands that `raftsim why` printed, and check their effect on the real cluster.

This covers the repairs that need only the product's CLI: unsealing, removing a member, and clearing etcd's quota alarm.
"""

import re
import shlex

from tests.trials.cluster import Cluster, Json, Server
from tests.trials.outages.record import Answer, Record, Repair
from tests.trials.products.vault import VaultCluster
from tests.trials.truth import measure
from tests.trials.waiting import poll

_UNSEAL = re.compile(r"\boperator unseal\b")
_REMOVE = re.compile(r"\bremove-peer\b|\bmember remove\b")
_DISARM = re.compile(r"\balarm disarm\b")
_EFFECT_SECONDS = 15
_MAX_OUTPUT_LENGTH = 500


def try_repairs(cluster: Cluster, record: Record, answer: Answer) -> list[Repair]:
    """Try each finding's repair in the printed order, skipping those that can't apply to the cluster's state."""
    repairs: list[Repair | None] = []
    for finding in (answer.document or {}).get("Findings") or []:
        commands = _commands(finding)
        indexes = [record.find_server(reference) for reference in finding["Servers"]]
        servers = [cluster.servers[index] for index in indexes if index is not None]
        if any(map(_DISARM.search, commands)):
            repairs.append(_clear_alarm(cluster, commands))
        elif unseal_commands := list(filter(_UNSEAL.search, commands)):
            repairs.append(_unseal(cluster, record, unseal_commands, servers))
        else:
            repairs += [_remove(cluster, command, servers) for command in filter(_REMOVE.search, commands)]
    return [repair for repair in repairs if repair]


def _commands(finding: Json) -> list[str]:
    return [step["Command"] for step in finding["Steps"] if step["Command"]]


def _clear_alarm(cluster: Cluster, commands: list[str]) -> Repair | None:
    leader = measure(cluster).leader
    if leader is None:
        return None
    outputs = [_run(cluster, command, cluster.servers[leader]) for command in commands]
    worked = poll(lambda: measure(cluster).writable, _EFFECT_SECONDS)
    return Repair("\n".join(commands), bool(worked), "\n".join(outputs))


def _unseal(cluster: Cluster, record: Record, commands: list[str], servers: list[Server]) -> Repair | None:
    if not isinstance(cluster, VaultCluster):
        return Repair(commands[0], worked=False, output="only Vault can be unsealed")
    # A wiped server can only be unsealed by joining, which needs a leader.
    must_join = any("wiped" in record.faults_of(server.index) for server in servers)
    if not servers or (must_join and measure(cluster).leader is None):
        return None
    # The key stands in for the operator's response to the prompt.
    outputs = [_run(cluster, f"{command} {shlex.quote(cluster.unseal_key)}", servers[0]) for command in commands]
    worked = poll(lambda: not any(map(cluster.is_sealed, servers)), _EFFECT_SECONDS)
    return Repair("\n".join(commands), bool(worked), "\n".join(outputs))


def _remove(cluster: Cluster, command: str, servers: list[Server]) -> Repair | None:
    truth = measure(cluster)
    indexes = {server.index for server in servers}
    member_ids = {member.id for member in truth.members if member.server in indexes}
    if truth.leader is None or not member_ids:  # Removal needs a leader, and autopilot may have been faster.
        return None
    leader = cluster.servers[truth.leader]
    output = _run(cluster, command, leader)

    def is_removed() -> bool:
        remaining_ids = {member.id for member in cluster.members(leader)}
        return bool(remaining_ids and member_ids - remaining_ids)

    # Nomad and Consul add a running server back immediately, but they do report an unknown ID as an error.
    worked = "Removed peer" in output or poll(is_removed, _EFFECT_SECONDS)
    return Repair(command, bool(worked), output)


def _run(cluster: Cluster, command: str, default_server: Server) -> str:
    """Run a command and return its output. It goes to `default_server` unless it contains an address."""
    if "://" in command:
        # etcdctl rejects a flag whose environment variable is also set.
        command = f"unset ETCDCTL_ENDPOINTS; {command}"
    result = cluster.run(command, default_server, seconds=30)
    return (result.stdout + result.stderr).strip()[-_MAX_OUTPUT_LENGTH:]
