"""The partial failures that a trial can inject. None has an expected verdict, because writes decide what's true."""

import subprocess
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from tests.trials import network
from tests.trials.cluster import Cluster, Server
from tests.trials.cluster_spec import PRODUCTS
from tests.trials.partial import disks
from tests.trials.products.etcd import EtcdCluster
from tests.trials.products.serf_cluster import SerfCluster

_SLOW_SYNC_MS = 400
_STALLED_SYNC_MS = 900_000
_STARVED_SECONDS = 0.7
_SCHEDULED_SECONDS = 0.1


@dataclass(frozen=True)
class Fault:
    inject: Callable[[Cluster, Server, Server], None]  # Receives the cluster, the victim, and the original leader.
    targets: tuple[str, ...] = ("leader", "follower", "minority", "majority")  # The last two consist of followers.
    products: tuple[str, ...] = PRODUCTS
    weight: int = 1
    needs_volumes: bool = False
    blocks_api: bool = False  # If so, the harness can't see which members replicate.


def _pid(server: Server) -> int:
    assert server.process is not None
    return server.process.pid


def _fill_disk(cluster: Cluster, victim: Server, _leader: Server) -> None:
    disks.fill(cluster.data_directory(victim))


def _fail_disk(_cluster: Cluster, victim: Server, _leader: Server) -> None:
    disks.fail_writes(_pid(victim))


def _delay_disk(milliseconds: int, _cluster: Cluster, victim: Server, _leader: Server) -> None:
    disks.delay_syncs(_pid(victim), milliseconds)


def _stall_state_machine(cluster: Cluster, victim: Server, _leader: Server) -> None:
    database = {"etcd": "member/snap/db", "vault": "vault.db"}[cluster.spec.product]
    disks.delay_syncs(_pid(victim), _STALLED_SYNC_MS, cluster.data_directory(victim) / database)


def _incoming(impair: Callable[[str, str], None], cluster: Cluster, victim: Server, _leader: Server) -> None:
    for peer in cluster.peers(victim):
        impair(peer.ip, victim.ip)


def _outgoing(impair: Callable[[str, str], None], cluster: Cluster, victim: Server, _leader: Server) -> None:
    for peer in cluster.peers(victim):
        impair(victim.ip, peer.ip)


def _both_ways(impair: Callable[[str, str], None], cluster: Cluster, victim: Server, leader: Server) -> None:
    _incoming(impair, cluster, victim, leader)
    _outgoing(impair, cluster, victim, leader)


def _break_link_to_leader(_cluster: Cluster, victim: Server, leader: Server) -> None:
    network.drop(leader.ip, victim.ip)
    network.drop(victim.ip, leader.ip)


def _block_gossip(cluster: Cluster, victim: Server, leader: Server) -> None:
    assert isinstance(cluster, SerfCluster)
    _incoming(partial(network.drop, port=cluster.gossip_port), cluster, victim, leader)


def _exhaust_files(_cluster: Cluster, victim: Server, _leader: Server) -> None:
    uid = network.server_uid(victim.index)
    subprocess.run(["prlimit", f"--pid={_pid(victim)}", "--nofile=3"], user=uid, group=uid, check=True)


def _starve(cluster: Cluster, victim: Server, _leader: Server) -> None:
    def throttle() -> None:
        while victim.running:
            cluster.pause(victim)
            time.sleep(_STARVED_SECONDS)
            cluster.resume(victim)
            time.sleep(_SCHEDULED_SECONDS)

    threading.Thread(target=throttle, daemon=True).start()


def _fill_audit_log(cluster: Cluster, _victim: Server, leader: Server) -> None:
    volume = cluster.directory / "audit"
    disks.mount_volume(volume)
    device = {"type": "file", "options": {"file_path": str(volume / "audit.json")}}
    cluster.require(leader, "PUT", "/v1/sys/audit/file", device)
    disks.fill(volume)


def _raise_corruption_alarm(cluster: Cluster, victim: Server, leader: Server) -> None:
    alarm = {"action": "ACTIVATE", "alarm": "CORRUPT", "memberID": str(int(victim.ids[-1], 16))}
    cluster.require(leader, "POST", "/v3/maintenance/alarm", alarm)


def _exceed_quota(cluster: Cluster, _victim: Server, leader: Server) -> None:
    assert isinstance(cluster, EtcdCluster)
    cluster.exceed_quota(leader)


# A link points to the public report that the fault below it imitates.
FAULTS = {
    # https://github.com/etcd-io/etcd/issues/3068
    "disk-full": Fault(_fill_disk, weight=2, needs_volumes=True),
    "disk-errors": Fault(_fail_disk, weight=2),
    # https://github.com/hashicorp/consul/issues/3552
    "disk-slow": Fault(partial(_delay_disk, _SLOW_SYNC_MS)),
    # https://github.com/etcd-io/etcd/issues/13527
    "disk-stalled": Fault(partial(_delay_disk, _STALLED_SYNC_MS), weight=2),
    # https://github.com/kubernetes/kubernetes/issues/93280
    "apply-stalled": Fault(_stall_state_machine, products=("etcd", "vault"), weight=2),
    "large-packets-dropped": Fault(partial(_both_ways, network.drop_large), weight=2),
    "one-way-loss": Fault(partial(_outgoing, network.drop)),
    # https://github.com/allenporter/k8s-gitops/issues/133
    "packet-loss": Fault(partial(_incoming, network.drop_some)),
    "slow-link": Fault(partial(_both_ways, network.throttle)),
    # https://blog.cloudflare.com/a-byzantine-failure-in-the-real-world/
    "partial-partition": Fault(_break_link_to_leader, ("follower", "minority", "majority")),
    # https://github.com/hashicorp/consul/issues/5928
    "gossip-blocked": Fault(_block_gossip, products=("nomad", "consul")),
    # https://github.com/hashicorp/nomad/issues/3686
    # Consul retries a failed accept in a busy loop, which would starve the concurrent trials.
    "out-of-files": Fault(_exhaust_files, products=("nomad", "vault", "etcd"), blocks_api=True),
    # https://github.com/etcd-io/etcd/issues/15247
    "cpu-starved": Fault(_starve),
    # https://github.com/hashicorp/vault/issues/28846
    "audit-log-full": Fault(_fill_audit_log, ("leader",), ("vault",), weight=2),
    # https://github.com/etcd-io/etcd/issues/18933
    "corruption-alarm": Fault(_raise_corruption_alarm, ("leader", "follower"), ("etcd",)),
    # https://github.com/etcd-io/etcd/issues/16337
    "quota": Fault(_exceed_quota, ("leader",), ("etcd",)),
}
