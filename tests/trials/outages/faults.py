"""The faults that a trial can inject, and which diagnoses are right for each."""

import os
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from tests.trials import network
from tests.trials.cluster import Cluster, Server
from tests.trials.products.etcd import EtcdCluster
from tests.trials.waiting import wait_for

Target = Literal["cluster", "leader", "follower", "any", "quorum"]

_TRUNCATED_BYTES = 10_000


@dataclass(frozen=True)
class Fault:
    inject: Callable[[Cluster, Server, Server], None]  # Receives the cluster, the victim, and the original leader.
    classes: tuple[str, ...]  # The finding classes that correctly describe the cause.
    target: Target = "any"  # "quorum" means just enough voters to lose quorum.
    product: str | None = None
    needs_peers: bool = False
    needs_destructive_repair: bool = False
    weight: int = 1


def _exceed_quota(cluster: Cluster, _victim: Server, leader: Server) -> None:
    assert isinstance(cluster, EtcdCluster)
    cluster.exceed_quota(leader)


def _remove(cluster: Cluster, victim: Server, leader: Server) -> None:
    wait_for(lambda: cluster.remove_member(victim.ids[-1], leader), f"the removal of {victim.name}")


def _stop(cluster: Cluster, victim: Server, _leader: Server) -> None:
    cluster.stop(victim)


def _kill(cluster: Cluster, victim: Server, _leader: Server) -> None:
    cluster.kill(victim)


def _pause(cluster: Cluster, victim: Server, _leader: Server) -> None:
    cluster.pause(victim)


def _isolate(cluster: Cluster, victim: Server, _leader: Server) -> None:
    cluster.isolate(victim)


def _block_leader(cluster: Cluster, victim: Server, leader: Server) -> None:
    network.drop(leader.ip, victim.ip, cluster.raft_port)


def _block_raft_port(cluster: Cluster, victim: Server, _leader: Server) -> None:
    network.drop(network.SUBNET, victim.ip, cluster.raft_port)


def _restart(cluster: Cluster, victim: Server, _leader: Server) -> None:
    cluster.kill(victim)
    cluster.start(victim)


def _wipe(cluster: Cluster, victim: Server, _leader: Server) -> None:
    cluster.kill(victim)
    cluster.wipe(victim)
    cluster.start(victim)


def _bootstrap_separately(cluster: Cluster, victim: Server, leader: Server) -> None:
    victim.standalone = True
    _wipe(cluster, victim, leader)
    cluster.initialize_standalone(victim)


def _move(cluster: Cluster, victim: Server, _leader: Server) -> None:
    cluster.kill(victim)
    cluster.move(victim)
    cluster.start(victim)
    cluster.unseal(victim)


def _make_unreadable(cluster: Cluster, victim: Server, _leader: Server) -> None:
    cluster.kill(victim)
    os.chown(_database(cluster, victim), 0, 0)  # This happens when someone starts the server as root once.
    cluster.start(victim)


def _truncate(cluster: Cluster, victim: Server, _leader: Server) -> None:
    cluster.kill(victim)
    os.truncate(_database(cluster, victim), _TRUNCATED_BYTES)
    cluster.start(victim)


def _database(cluster: Cluster, server: Server) -> Path:
    return next(cluster.data_directory(server).rglob(cluster.database_name))


# Faults are injected in this order, because the first two need a leader.
FAULTS = {
    "quota": Fault(_exceed_quota, ("quota", "alarm"), "cluster", product="etcd", weight=5),
    "removed": Fault(_remove, ("not-a-member",), "follower", needs_peers=True, needs_destructive_repair=True),
    "leader-isolated": Fault(_isolate, ("network",), "leader", needs_peers=True),
    "follower-isolated": Fault(_isolate, ("network",), "follower", needs_peers=True),
    "one-way-block": Fault(_block_leader, ("network",), "follower", needs_peers=True),
    "port-blocked": Fault(_block_raft_port, ("network",), needs_peers=True),
    "quorum-down": Fault(_kill, ("down",), "quorum", needs_peers=True, weight=2),
    "quorum-sealed": Fault(_restart, ("sealed",), "quorum", product="vault", needs_peers=True, weight=2),
    "stopped": Fault(_stop, ("down",)),
    "killed": Fault(_kill, ("down",)),
    "paused": Fault(_pause, ("paused",)),
    "sealed": Fault(_restart, ("sealed",), product="vault", weight=4),
    "wiped": Fault(_wipe, ("data", "uninitialized", "not-a-member"), needs_peers=True, needs_destructive_repair=True),
    "own-cluster": Fault(
        _bootstrap_separately,
        ("several-clusters", "foreign", "data", "not-a-member"),
        needs_peers=True,
        needs_destructive_repair=True,
    ),
    "moved": Fault(_move, ("address", "not-a-member")),
    "unreadable": Fault(_make_unreadable, ("permission",)),
    "truncated": Fault(_truncate, ("data",), needs_destructive_repair=True),
}
