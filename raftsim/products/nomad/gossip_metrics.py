"""Interpret the metrics of Nomad's gossip library, which cover the last complete 10-second interval.

The API lists a suspected server as alive for 30 seconds or more, and autopilot removes the server soon afterward. Until
then, only the metrics show that gossip is failing.
"""

from typing import Any, Final

from raftsim.products.observation import GossipActivity

_PROBE_TIMEOUT_MS: Final = 3000


def gossip_activity_in(metrics: dict[str, Any]) -> GossipActivity | None:
    """Return what the metrics show about gossip, or None if the server neither sent nor received a packet."""
    entries = {
        entry["Name"].partition(".memberlist.")[2]: entry
        for kind in ("Counters", "Samples")
        for entry in metrics.get(kind) or ()
    }
    if "udp.sent" not in entries and "udp.received" not in entries:
        return None
    probes = entries.get("probeNode")
    probe_timed_out = probes is not None and probes["Max"] >= _PROBE_TIMEOUT_MS
    return GossipActivity(
        received="udp.received" in entries,
        probe_succeeded=probes is not None and probes["Min"] < _PROBE_TIMEOUT_MS,
        saw_failure=probe_timed_out or "msg.suspect" in entries or "degraded.probe" in entries,
    )
