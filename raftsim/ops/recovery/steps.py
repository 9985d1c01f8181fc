"""The steps of a recovery. Each one is safe to repeat, and raises ClusterError, StorageError, or OSError on failure."""

import json
import os
import shutil
import socket
import time
from dataclasses import dataclass
from enum import Enum, auto
from http import HTTPStatus
from http.client import HTTPException
from itertools import count
from pathlib import Path
from typing import Final
from urllib.parse import urlencode

from raftsim.agent.peers_json import (
    BACKUP_PREFIX,
    PEERS_JSON,
    backup_name,
    complete_interrupted_recovery,
    format_peers_json,
)
from raftsim.agent.server_files import write_durably
from raftsim.base.mount_points import LOST_AND_FOUND
from raftsim.local_cluster.clear_faults import clear_faults
from raftsim.local_cluster.cluster import READY_TIMEOUT_S, LocalCluster, leader_of
from raftsim.local_cluster.errors import ClusterError
from raftsim.local_cluster.local_node import ClusterNode
from raftsim.network.addresses import split_address
from raftsim.raft.config import Server
from raftsim.server.storage.file_system import OS_FILES
from raftsim.server.storage.layout import check_links

MEMBERS: Final = "/v1/raftsim/members"
POLL_S: Final = 0.1
_REQUEST_TIMEOUT_S: Final = 10.0


class Action(Enum):
    RESUME = auto()
    HEAL = auto()
    START = auto()
    ANNOUNCE = auto()
    STOP = auto()
    CHECK_STOPPED = auto()
    BACK_UP = auto()
    WRITE_PEERS = auto()
    APPLY_PEERS = auto()
    WITHDRAW_PEERS = auto()
    WIPE = auto()
    ADD = auto()
    PROMOTE = auto()


@dataclass(frozen=True, slots=True)
class Step:
    action: Action
    server: str = ""  # "" if the step applies to the whole cluster
    backup: Path | None = None  # for BACK_UP
    addresses: tuple[str, ...] = ()  # for CHECK_STOPPED and ANNOUNCE


def perform(cluster: LocalCluster, step: Step) -> None:
    name = step.server
    match step.action:
        case Action.RESUME:
            cluster.resume(name)
        case Action.HEAL:
            for unresponsive in clear_faults(cluster):
                cluster.stop_node(unresponsive)
        case Action.START | Action.APPLY_PEERS:
            cluster.restart(name)
        case Action.ANNOUNCE:
            _announce(cluster, name, step.addresses)
        case Action.STOP:
            cluster.stop_node(name)
        case Action.CHECK_STOPPED:
            _check_stopped(cluster, step.addresses)
        case Action.BACK_UP:
            assert step.backup is not None
            _back_up(cluster.nodes[name].raft_dir, step.backup)
        case Action.WRITE_PEERS:
            write_durably(peers_path(cluster.nodes[name]), sole_peer(cluster, name), OS_FILES)
        case Action.WITHDRAW_PEERS:
            cluster.stop_node(name)
            peers_path(cluster.nodes[name]).unlink(missing_ok=True)
            complete_interrupted_recovery(cluster.nodes[name].raft_dir.parent, OS_FILES)
        case Action.WIPE:
            cluster.wipe(name)
        case Action.ADD:
            _change_member(cluster, name, "non-voter")
        case Action.PROMOTE:
            _change_member(cluster, name, "voter")


def peers_path(node: ClusterNode) -> Path:
    return node.raft_dir / PEERS_JSON


def sole_peer(cluster: LocalCluster, name: str) -> str:
    """Return the peers.json that makes this server the only member."""
    plan = cluster.nodes[name].plan
    return format_peers_json([(Server(plan.id, plan.rpc_address), True)], cluster.plan.spec.raft_protocol)


def backup_step(node: ClusterNode) -> Step:
    """Choose an unused directory, with the same name and layout as the backup that an agent makes."""
    name = backup_name()
    paths = (node.raft_dir.parent / (name if number == 1 else f"{name}-{number}") for number in count(1))
    return Step(Action.BACK_UP, node.plan.name, backup=next(path for path in paths if not path.exists()))


def require_cluster(cluster: LocalCluster) -> None:
    """Raise ClusterError if the cluster is gone. A drill destroys its cluster as soon as it's healthy."""
    if not cluster.directory.exists():
        raise ClusterError(f"cluster {cluster.directory.name} has shut down, along with its servers")


def _announce(cluster: LocalCluster, name: str, addresses: tuple[str, ...]) -> None:
    path = f"/v1/agent/join?{urlencode({'address': addresses}, doseq=True)}"
    if error := cluster.nodes[name].exchange(path, {}, cluster.credentials, READY_TIMEOUT_S)["error"]:
        raise ClusterError(f"can't announce {name}'s new address: {error}")


def _check_stopped(cluster: LocalCluster, addresses: tuple[str, ...]) -> None:
    """Check the locks and the ports, because a server that someone started by hand has no PID file."""
    for node in cluster.nodes.values():
        check_links(node.raft_dir.parent, OS_FILES)
        if node.raft_dir.is_dir():
            OS_FILES.lock(node.raft_dir / "LOCK").release()
    for address in addresses:
        try:
            socket.create_connection(split_address(address, 0), _REQUEST_TIMEOUT_S).close()
        except ConnectionRefusedError:
            continue
        except OSError as error:
            raise ClusterError(
                f"can't confirm that the member at {address} is stopped: {error}. To recover by hand, "
                "see 'raftsim guide recover-from-quorum-loss'"
            ) from None
        raise ClusterError(f"a process is still listening at {address}, a member's address. Stop it, and try again")


def _back_up(raft_dir: Path, backup: Path) -> None:
    """Copy the directory durably. The copy only gets its name once it's complete."""
    partial = backup.with_name(f".{BACKUP_PREFIX}partial")
    shutil.rmtree(partial, ignore_errors=True)
    shutil.copytree(raft_dir, partial / raft_dir.name, ignore=shutil.ignore_patterns(LOST_AND_FOUND))
    for path in (*partial.rglob("*"), partial):
        descriptor = os.open(path, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
    partial.rename(backup)
    OS_FILES.directory(backup.parent).sync()


def _change_member(cluster: LocalCluster, name: str, role: str) -> None:
    """Retry the change, because the leader rejects a promotion until the server has caught up."""
    plan = cluster.nodes[name].plan
    deadline = time.monotonic() + READY_TIMEOUT_S
    while problem := _try_change(cluster, Server(plan.id, plan.rpc_address), role):
        require_cluster(cluster)
        if time.monotonic() > deadline:
            raise ClusterError(f"can't make {name} a {role}: {problem}")
        time.sleep(POLL_S)


def _try_change(cluster: LocalCluster, server: Server, role: str) -> str:
    """Return "" if the change is committed, or else the problem."""
    leader = leader_of(cluster.status())
    if leader is None:
        return "there's no leader"
    node = cluster.nodes[leader.name]
    body = json.dumps({"changes": [{"op": role, "id": server.id, "address": server.address}]})
    try:
        # Autopilot, retry_join, or an attempt that timed out may have made the change already.
        members = node.exchange(MEMBERS, None, cluster.credentials)["servers"]
        if any(member["id"] == server.id and (member["voter"] or role != "voter") for member in members):
            return ""
        status, content, _ = node.send("PUT", MEMBERS, body, cluster.credentials, _REQUEST_TIMEOUT_S)
    except ClusterError as error:
        return str(error)
    except (OSError, HTTPException) as error:
        return f"no response from {leader.name}: {error}"
    return "" if status == HTTPStatus.OK else f"{status} ({content.decode(errors='replace')})"
