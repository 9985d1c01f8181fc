"""A Nomad server's metrics show whether its gossip works."""

from dataclasses import astuple

import pytest

from raftsim.products.nomad.gossip_metrics import gossip_activity_in


@pytest.mark.parametrize(
    ("counters", "probes_ms", "expected"),
    [
        ([], [], None),
        (["udp.sent", "udp.received"], [], (True, False, False)),
        (["udp.sent", "udp.received"], [2, 29], (True, True, False)),
        (["udp.sent", "udp.received"], [2, 5001], (True, True, True)),
        (["udp.sent", "udp.received", "msg.suspect"], [2], (True, True, True)),
        (["udp.sent", "udp.received", "degraded.probe"], [], (True, False, True)),
        (["udp.sent"], [5001], (False, False, True)),
    ],
)
def test_gossip_activity(counters: list[str], probes_ms: list[int], expected: tuple[bool, ...] | None) -> None:
    metrics = {"Counters": [{"Name": f"nomad.memberlist.{name}", "Count": 1} for name in counters]}
    if probes_ms:
        metrics["Samples"] = [{"Name": "nomad.memberlist.probeNode", "Min": min(probes_ms), "Max": max(probes_ms)}]
    activity = gossip_activity_in(metrics)
    assert (activity and astuple(activity)) == expected
