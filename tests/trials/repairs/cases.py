"""The states in which repairs are tested. To test another repair, add a case here and teach admin.py its steps."""

from collections.abc import Callable
from dataclasses import dataclass

from tests.trials.cluster import Cluster, Server
from tests.trials.outages.faults import FAULTS

Injection = Callable[[Cluster, Server, Server], None]  # Receives the cluster, the victim, and the leader.

BACKUP_FILE = "backup.db"
_META_PAGE_BYTES = 2 * 4096


@dataclass(frozen=True)
class Case:
    product: str
    cause: str
    state: str  # For the manual.
    inject: Injection
    servers: int = 3
    loses_victims: bool = False  # All followers are victims, and they never come back.
    skips: str = ""  # Matches the steps that don't apply in this state.
    is_withheld: bool = False  # The logs can't prove the cause, so the destructive steps come from the catalog.

    @property
    def name(self) -> str:
        return f"{self.product} {self.cause}: {self.state}"


def _corrupt_database(cluster: Cluster, victim: Server, _leader: Server) -> None:
    cluster.kill(victim)
    with next(cluster.data_directory(victim).rglob(cluster.database_name)).open("r+b") as database:
        database.write(bytes(_META_PAGE_BYTES))
    cluster.start(victim)


def _corrupt_without_cleanup(cluster: Cluster, victim: Server, leader: Server) -> None:
    """Turn off autopilot's cleanup first, so that there's still a peer for the printed command to remove."""
    turn_off = f"{cluster.spec.product} operator autopilot set-config -cleanup-dead-servers=false"
    cluster.run(turn_off, leader).check_returncode()
    _corrupt_database(cluster, victim, leader)


def _corrupt_after_backup(cluster: Cluster, victim: Server, leader: Server) -> None:
    cluster.run(f"etcdctl snapshot save {BACKUP_FILE}", leader).check_returncode()
    _corrupt_database(cluster, victim, leader)


def _lose_majority(cluster: Cluster, victim: Server, leader: Server) -> None:
    """Kill the victim. After the last one, restart a surviving etcd member, which makes `snapshot save` hang."""
    cluster.kill(victim)
    if not any(peer.running for peer in cluster.peers(leader)) and cluster.spec.product == "etcd":
        cluster.kill(leader)
        cluster.start(leader)


def _wipe_and_rejoin(cluster: Cluster, victim: Server, leader: Server) -> None:
    victim.joining = True
    FAULTS["wiped"].inject(cluster, victim, leader)


def _fault(name: str) -> Injection:
    return FAULTS[name].inject


_CORRUPT = "a follower's database file is corrupt"
_ALL_PRODUCTS = ("etcd", "nomad", "consul", "vault")

CASES = [
    Case("etcd", "damaged-data", _CORRUPT, _corrupt_database, skips="Restore a backup"),
    Case("nomad", "damaged-data", _CORRUPT, _corrupt_without_cleanup, skips="Restore a backup"),
    Case("consul", "damaged-data", _CORRUPT, _corrupt_without_cleanup, skips="Restore a backup"),
    Case("vault", "damaged-data", _CORRUPT, _corrupt_database, skips="Restore a backup"),
    Case(
        "etcd",
        "damaged-data",
        "the only server's database file is corrupt",
        _corrupt_after_backup,
        servers=1,
        skips="other servers|new member",
    ),
    Case("etcd", "already-member", "a follower restarted without its data", _fault("wiped"), skips="just added"),
    Case("etcd", "lost-log", "a follower rejoined without its data", _wipe_and_rejoin),
    Case("etcd", "other-cluster", "a follower was bootstrapped as a separate cluster", _fault("own-cluster")),
    Case("etcd", "removed", "a running follower was removed", _fault("removed")),
    Case("vault", "removed", "a running follower was removed", _fault("removed")),
    *(
        Case(
            product,
            "no-quorum",
            "two of three servers are permanently lost",
            _lose_majority,
            loses_victims=True,
            skips="existing data",
            is_withheld=True,
        )
        for product in _ALL_PRODUCTS
    ),
    Case("etcd", "quota", "the database is full", _fault("quota"), skips="still near its quota"),
    *(Case(product, "down", "a follower was killed", _fault("killed")) for product in _ALL_PRODUCTS),
    Case("vault", "started-sealed", "a follower restarted", _fault("sealed")),
    *(
        Case(product, "no-permission", "root owns a follower's database", _fault("unreadable"))
        for product in _ALL_PRODUCTS
    ),
]
