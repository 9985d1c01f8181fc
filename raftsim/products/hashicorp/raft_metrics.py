"""Interpret the metrics of hashicorp/raft, which cover the last complete 10-second interval.

A leader's main loop blocks while it syncs the log, and the last index only advances afterward. Other goroutines send
the heartbeats. So if the leader's disk hangs, only the metrics differ from an idle cluster's.
"""

from dataclasses import replace
from itertools import islice
from typing import Any, Final

from raftsim.products.observation import Observation, RaftTimings
from raftsim.products.observer import MAX_MEMBERS, text_of

HEARTBEAT_METRIC: Final = ".raft.replication.heartbeat"
_APPENDS: Final = ".raft.replication.appendEntries.rpc"
_SENT_ENTRIES: Final = ".raft.replication.appendEntries.logs"
_LOG_WRITES: Final = (".raft.leader.dispatchLog", ".raft.rpc.appendEntries.storeLogs")
_COMMITS: Final = ".raft.commitTime"
_LEASE_CHECKS: Final = ".raft.leader.lastContact"
_PROPOSALS: Final = (".raft.apply", ".raft.barrier")
_FROM_MAIN_LOOP: Final = (_COMMITS, _LEASE_CHECKS, ".raft.thread.main.saturation")
_FROM_LEADER: Final = (_COMMITS, _LEASE_CHECKS, HEARTBEAT_METRIC, ".raft.leader.oldestLogAge")


def with_main_loop_state(observation: Observation, metrics: dict[str, Any]) -> Observation:
    """Add whether the main loop ran and committed every proposal. That stays unknown for a follower's metrics."""
    entries = [entry for kind in ("Gauges", "Counters", "Samples") for entry in metrics.get(kind) or ()]

    def count(suffixes: str | tuple[str, ...]) -> int:
        return sum(int(entry.get("Count", 1)) for entry in entries if entry["Name"].endswith(suffixes))

    is_active = count(_FROM_MAIN_LOOP) > 0 and count(_COMMITS) >= count(_PROPOSALS)
    return replace(
        observation,
        main_loop_active=is_active if count(_FROM_LEADER) else None,
        metrics_interval=text_of(metrics.get("Timestamp")),
    )


def timings_in(metrics: dict[str, Any]) -> RaftTimings | None:
    """Return the mean durations of the server's Raft operations, or None if the metrics have no timers at all."""
    samples = [sample for sample in metrics.get("Samples") or () if "Mean" in sample]
    if not samples:
        return None
    log_writes_s = [sample["Mean"] / 1000 for sample in samples if sample["Name"].endswith(_LOG_WRITES)]
    return RaftTimings(
        heartbeats_s=_means_by_peer(samples, HEARTBEAT_METRIC),
        appends_s=_means_by_peer(samples, _APPENDS),
        entry_appends_s=_entry_appends(samples, metrics.get("Counters") or []),
        log_write_s=max(log_writes_s, default=None),
    )


def _entry_appends(samples: list[dict[str, Any]], counters: list[dict[str, Any]]) -> dict[str, float]:
    """Estimate how long each follower took for an append with entries.

    A quiet leader sends about a hundred empty appends per interval, which hide a few slow ones in the mean.
    """
    sent = _by_peer(counters, _SENT_ENTRIES)
    estimates_s = {}
    for peer, timer in _by_peer(samples, _APPENDS).items():
        if entries := sent.get(peer, {}).get("Sum"):
            # One append had the largest batch, and at most one append carried each remaining entry.
            appends = max(1, min(timer["Count"], entries - sent[peer]["Max"] + 1))
            round_trip_ms = timer["Min"]
            extra_ms = timer["Sum"] - timer["Count"] * round_trip_ms
            estimates_s[peer] = min(round_trip_ms + extra_ms / appends, timer["Max"]) / 1000
    return estimates_s


def _means_by_peer(samples: list[dict[str, Any]], metric: str) -> dict[str, float]:
    """Return a timer's means in seconds."""
    return {peer: timer["Mean"] / 1000 for peer, timer in _by_peer(samples, metric).items()}


def _by_peer(series: list[dict[str, Any]], metric: str) -> dict[str, dict[str, Any]]:
    """Return a metric's values by peer ID. Depending on the release, the ID is a label or ends the name."""
    by_peer = {}
    for values in series:
        _, found, suffix = values["Name"].partition(metric)
        peer = text_of((values.get("Labels") or {}).get("peer_id")) or suffix.removeprefix(".")
        if found and peer:
            by_peer[peer] = values
    return dict(islice(by_peer.items(), MAX_MEMBERS))
