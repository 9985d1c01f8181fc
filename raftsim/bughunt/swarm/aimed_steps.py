"""Draws the steps of a plan that wait for a milestone.

Every milestone gets steps at the same rate, and a step waits until it's used. A common milestone is therefore only hit
once in a while, and a rare one almost every time, without any state that's shared between seeds.
"""

from collections.abc import Iterator, Sequence
from random import Random
from typing import Any, Final

from raftsim.raft.roles import LEADER
from raftsim.sim.disk import RECORDS
from raftsim.storm.fault_menu import draw_server_fault, fault_arguments
from raftsim.storm.fault_mix import FaultMix
from raftsim.storm.milestones import JOINT, MILESTONES, SUBJECT
from raftsim.storm.run_setup import Setup

_AIMED_SHARE: Final = 0.7  # of the seeds. Aiming makes other states rarer.
# A seed aims at one of these shares of the milestones. Otherwise, it would rarely get past the first of a sequence.
_MILESTONE_SHARES: Final = (0.2, 0.4, 0.7)
_MAX_GAP_S: Final = 20.0  # between two steps for the same milestone
_MAX_DELAY_S: Final = 0.02  # about as long as a slow sync


def draw_aimed_steps(
    seed: int, mix: FaultMix, setup: Setup, names: Sequence[str], storm_s: float
) -> Iterator[tuple[float, str, dict[str, Any]]]:
    """Yield the time, action, and arguments of each step."""
    rng = Random(f"{seed}/aims")
    if rng.random() >= _AIMED_SHARE:
        return
    share = rng.choice(_MILESTONE_SHARES)
    actions = _actions(mix)
    # Several rare states can only follow a fault in a joint configuration.
    for milestone in [JOINT, *(milestone for milestone in MILESTONES if rng.random() < share)]:
        at_s = rng.uniform(0, min(storm_s, _MAX_GAP_S) / 2)
        while round(at_s, 3) < storm_s:
            action = rng.choice(actions)
            delay = {"delay_s": round(rng.uniform(0, _MAX_DELAY_S), 4)} if rng.random() < 0.5 else {}
            yield round(at_s, 3), action, {**_draw_arguments(rng, action, setup, names), "trigger": milestone, **delay}
            at_s += rng.uniform(0, _MAX_GAP_S)


def _actions(mix: FaultMix) -> list[str]:
    """A restart hides the bugs in a server's memory, so a seed without random crashes has no aimed ones either."""
    actions = ["isolate", "isolate", "pause", "clog", "inject", "transfer"]
    if mix.crash:
        actions += [mix.outage] * 4
    if mix.change:
        actions += ["remove", "toggle_votes"]
    return actions


def _draw_arguments(rng: Random, action: str, setup: Setup, names: Sequence[str]) -> dict[str, Any]:
    server = rng.choice([SUBJECT, SUBJECT, LEADER])
    timeout_s = setup.settings.election_timeout_min_s
    match action:
        case "crash" | "power_off":
            return {"server": server, "down_s": round(timeout_s * rng.uniform(0, rng.choice([0.05, 2])), 4)}
        case "clog":
            sender, receiver = rng.sample([server, rng.choice([LEADER, *names])], 2)
            return {"server": sender, "peer": receiver, "for_s": round(timeout_s * rng.uniform(0.2, 6), 4)}
        case "inject":
            return fault_arguments(draw_server_fault(rng, server, has_files=setup.disk_form != RECORDS))
        case "transfer":
            return {"server": LEADER, "peer": rng.choice([SUBJECT, *names])}
        case "remove":
            return {"server": LEADER, "peer": rng.choice([SUBJECT, LEADER])}
        case "toggle_votes":
            return {}
    return {"server": server}
