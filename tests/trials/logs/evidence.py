"""Decide whether the logs contain a fault's cause, using plain substrings that don't depend on raftsim's catalog."""

from dataclasses import dataclass

from tests.trials.logs.outage import Outage


@dataclass(frozen=True)
class _Marker:
    """Text that reveals a fault if it's logged after the faults started."""

    text: str
    product: str | None = None
    from_peer: bool = False  # Another server must log it, in a line that mentions the victim.
    unless: str | None = None  # It doesn't count if the same log also has this text.


_REFUSED = _Marker("connection refused", from_peer=True)
_PEERS_TIME_OUT = _Marker("i/o timeout", from_peer=True)
_VICTIM_TIMES_OUT = (_Marker("i/o timeout"), _Marker("no acks received"))
_STAYS_SEALED = (_Marker("Vault server started", unless="vault is unsealed"),)

_MARKERS: dict[str, tuple[_Marker, ...]] = {
    "quota": (_Marker("NOSPACE"), _Marker("etcdserver: no space"), _Marker("database space exceeded")),
    "removed": (
        _Marker("permanently removed from the cluster", "etcd"),
        _Marker("has been removed from the HA cluster", "vault"),
        _Marker("removed Raft peer", "nomad", from_peer=True),
        _Marker("Removed Raft peer", "consul", from_peer=True),
    ),
    "leader-isolated": _VICTIM_TIMES_OUT,
    "follower-isolated": _VICTIM_TIMES_OUT,
    "one-way-block": (_PEERS_TIME_OUT,),
    "port-blocked": (_PEERS_TIME_OUT,),
    "quorum-down": (_REFUSED,),
    "quorum-sealed": _STAYS_SEALED,
    "stopped": (
        _Marker("Caught signal", "nomad"),
        _Marker("Caught: signal", "consul"),
        _Marker("shutdown triggered", "vault"),
        _Marker("received signal; shutting down", "etcd"),
    ),
    "killed": (_REFUSED,),
    "paused": (_PEERS_TIME_OUT, _Marker("no acks received", from_peer=True)),
    "sealed": _STAYS_SEALED,
    "wiped": (
        _Marker("initial configuration: index=0 ", "nomad"),
        _Marker("initial configuration: index=0 ", "consul"),
        _Marker("security barrier not initialized", "vault"),
        _Marker("has already been bootstrapped", "etcd"),
        _Marker("Was the raft log corrupted, truncated, or lost?", "etcd"),
    ),
    "own-cluster": (
        _Marker("Bootstrap mode enabled", "nomad"),
        _Marker("Bootstrap: true", "consul"),
        _Marker("security barrier initialized", "vault"),
        _Marker("cluster ID mismatch", "etcd"),
    ),
    "moved": (
        _Marker("Conflicting address", from_peer=True),
        _Marker("Node name conflicts"),
        # These two have no message for it, but the peers keep dialing an address that the victim no longer reports.
        _Marker("connection refused", "vault", from_peer=True),
        _Marker("connection refused", "etcd", from_peer=True),
    ),
    "unreadable": (_Marker("permission denied"),),
    "truncated": (_Marker("SIGBUS"), _Marker("panic:"), _Marker("invalid database"), _Marker("file size too small")),
}


def logged_faults(outage: Outage) -> list[str]:
    """Return the trial's faults whose cause appears in the logs."""
    return [fault for fault in outage.record.victims if _is_logged(outage, fault)]


def _is_logged(outage: Outage, fault: str) -> bool:
    markers = [marker for marker in _MARKERS[fault] if marker.product in (None, outage.record.cluster.product)]
    victims = outage.victims_of(fault) or outage.everyone
    return any(_appears(outage, marker, victim) for marker in markers for victim in victims)


def _appears(outage: Outage, marker: _Marker, victim: int) -> bool:
    if marker.from_peer:
        lines = [line for peer in outage.everyone - {victim} for line in outage.lines_after_faults(peer)]
        return any(marker.text in line and _mentions(outage, line, victim) for line in lines)
    text = "\n".join(outage.lines_after_faults(victim))
    return marker.text in text and not (marker.unless and marker.unless in text)


def _mentions(outage: Outage, line: str, server: int) -> bool:
    return any(alias in line for alias in outage.aliases(server))
