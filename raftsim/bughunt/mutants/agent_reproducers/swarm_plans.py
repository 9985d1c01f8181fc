"""Reproducers that are short plans of the agent swarm, because they need its operator and its checks."""

from typing import Any

from raftsim.base.tiers import AGENT
from raftsim.bughunt.agent_swarm.agent_run import execute
from raftsim.bughunt.plans.run_plan import RunPlan, Step
from raftsim.check.violation import InvariantViolated, Violation


def _run(seed: int, storm_s: float, *steps: tuple[float, str, dict[str, Any]], **setup: Any) -> None:
    numbered = tuple(Step(number, *step) for number, step in enumerate(steps, 1))
    result = execute(RunPlan(AGENT, seed, storm_s, {"short_waits": True, "calm_start": True, **setup}, numbered))
    if result.verdict == "violated":
        raise InvariantViolated(Violation(result.failed_check, result.virtual_s, "", result.text.partition(" s: ")[2]))


def server_added_after_address_reuse(seed: int) -> None:
    """The new server spends a while in the first configuration, because so many writes follow it.

    The others joined through the first server, so no stranger may take that address until they've restarted. The
    removal can take 3 s, and the stranger must be there before the new server starts.
    """
    _run(
        seed,
        20,
        (2, "load_data", {"count": 5, "size": 60_000}),
        (6, "remove", {"server": "follower", "how": "dead", "times": 1}),
        (11, "crash", {"servers": "all", "for_s": 0.1, "trigger": "now"}),
        (13, "grow", {"count": 1}),
        bootstrap="by_hand",
        strangers="bootstrapping",
        kb_per_s=500,
    )


def stall_during_disk_replacement(seed: int) -> None:
    """The stall outlasts the join requests that are waiting for a leader."""
    _run(
        seed,
        15,
        (2, "stall_disk", {"servers": "leader", "for_s": 8.0, "trigger": "narrowing"}),
        (2, "replace_disk", {"server": "follower", "down_s": 1.0}),
        raft_protocol=3,
    )


def guest_without_a_token(seed: int) -> None:
    _run(seed, 3, (0, "user", {"kind": "guest", "seed": seed, "interval_s": 0.05}), acl=True, servers=1)


def first_server_wiped(seed: int) -> None:
    _run(seed, 2, bootstrap="by_hand", drill={"action": "wipe_first_server", "fault": "crash", "down_s": 2.0})


def recovery_after_writes(seed: int) -> None:
    _run(seed, 4, (2, "load_data", {"count": 2, "size": 500}), (2.5, "recover", {"survivors": 1, "one_voter": True}))


def rebuild_from_old_backup(seed: int) -> None:
    writes = {"count": 12, "size": 500}
    _run(seed, 7, (2, "back_up", {}), (2.5, "load_data", writes), (3, "rebuild", {"fresh_backup": False}))


def leader_removed_under_load(seed: int) -> None:
    _run(seed, 2, delay_s=0.01, drill={"action": "replace_leader", "how": "remove"})
