"""The tiers of simulation. `protocol` runs servers in a `World`, and `agent` runs whole agents in an `AgentWorld`."""

from typing import Final, Literal

Tier = Literal["protocol", "agent"]

PROTOCOL: Final = "protocol"
AGENT: Final = "agent"
TIERS: Final[tuple[Tier, ...]] = (PROTOCOL, AGENT)
AGENT_TIER_ONLY: Final = "agent startup, joining, and recovery"  # what a pass in the protocol tier says nothing about


def tier_flag(tier: Tier | None) -> str:
    """Return the flag that selects a tier, with a leading space, or an empty string if `tier` is None."""
    return "" if tier is None else f" -tier={tier}"
