"""Every way in which an implementation may differ from the agent tier. docs/reference/interfaces.md summarizes them."""

from typing import NamedTuple

from raftsim.faults.catalog import FAULTS
from raftsim.faults.fault import Needs
from tests.conformance.implementations import AGENT, LIVE, PROTOCOL, UNSUPPORTED, VIRTUAL


class Difference(NamedTuple):
    """In every case that matches `cases`, the facts that match `lacks` give way to facts that match `has`.

    All three are regular expressions that match at the start of a string.
    """

    reason: str
    implementations: tuple[str, ...]
    cases: str
    has: str
    lacks: str = ""


_SIMULATED_FAULTS = "|".join(name for name, kind in FAULTS.items() if kind.needs is Needs.SIMULATION)

ALLOWED = (
    Difference(
        "A step waits for the whole response, so it can't use a stream.",
        (PROTOCOL,),
        cases=r"\w+ /v1/(agent/monitor|event/stream|raftsim/events) ",
        has=f"streams: {UNSUPPORTED}",
    ),
    Difference(
        "Counters would need an observer for every event, which would slow down every sweep.",
        (PROTOCOL,),
        cases="GET /v1/metrics ",
        has=r"\.Counters: list",
        lacks=r"\.Counters\[",
    ),
    Difference(
        "The fixture has no option that enables Prometheus metrics, and existing tests can read them.",
        (VIRTUAL,),
        cases=r"GET /v1/metrics\?format=prometheus ",
        has="200 ok",
    ),
    Difference(
        "Only live servers receive their faults over HTTP.",
        (LIVE,),
        cases=r"\w+ /v1/raftsim/fault",
        has=r"200 ok|\.",
    ),
    Difference(
        "These faults need more control than a process has over a real disk.",
        (LIVE,),
        cases=f"({_SIMULATED_FAULTS}) with ",
        has=UNSUPPORTED,
    ),
)


def may_be_caused_by_tcp(cuts, difference):
    """Return whether the tiers may differ in this way, provided that they agree once the agents' cuts drop messages.

    In the protocol tier and on live servers, a cut drops messages while the connections stay open. In the agent tier,
    it drops TCP segments, so connections time out. No protocol tier could match both.
    """
    if any((dst, src) not in cuts for src, dst in cuts):
        return True  # Acknowledgments are lost, so the other direction also fails. That makes it a different partition.
    # A server refuses a request that it would otherwise have forwarded into the cut.
    return difference in (f"{AGENT}: response: 500 refused", f"{PROTOCOL}: response: 500 unknown")
