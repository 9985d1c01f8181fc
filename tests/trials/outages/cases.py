"""Turn a seed into a cluster and up to two faults."""

import random
from dataclasses import dataclass

from tests.trials.cluster_spec import ClusterSpec, draw_cluster
from tests.trials.outages.faults import FAULTS, Fault

_FAULT_COUNT_WEIGHTS = {0: 20, 1: 50, 2: 30}


@dataclass(frozen=True)
class Case:
    """A seed can't choose who wins the election, so victims are ranks: 0 is the leader, and non-voters come last."""

    cluster: ClusterSpec
    victim_ranks: dict[str, list[int]]  # By fault name, in the order of injection.
    first_address: int  # The index of the server that the operator queries first.


def draw_case(seed: int, product: str | None = None) -> Case:
    rng = random.Random(seed)
    cluster = draw_cluster(rng, product)
    size = len(cluster.names)
    [fault_count] = rng.choices(list(_FAULT_COUNT_WEIGHTS), list(_FAULT_COUNT_WEIGHTS.values()))

    free_ranks = rng.sample(range(size), size)
    victim_ranks: dict[str, list[int]] = {}
    for _ in range(fault_count):
        options = {
            name: ranks
            for name, fault in FAULTS.items()
            if name not in victim_ranks and (ranks := _choose_victims(fault, cluster, free_ranks)) is not None
        }
        if not options:
            break
        [name] = rng.choices(list(options), [FAULTS[name].weight for name in options])
        victim_ranks[name] = options[name]
        free_ranks = [rank for rank in free_ranks if rank not in options[name]]

    in_injection_order = {name: victim_ranks[name] for name in FAULTS if name in victim_ranks}
    return Case(cluster, in_injection_order, rng.randrange(size))


def _choose_victims(fault: Fault, cluster: ClusterSpec, free_ranks: list[int]) -> list[int] | None:
    """Return the ranks that the fault would hit, or None if it doesn't fit this cluster."""
    if fault.product not in (None, cluster.product) or (fault.needs_peers and len(cluster.names) == 1):
        return None
    candidates, count = {
        "cluster": ([], 0),
        "leader": ([rank for rank in free_ranks if rank == 0], 1),
        "follower": ([rank for rank in free_ranks if rank != 0], 1),
        "any": (free_ranks, 1),
        "quorum": ([rank for rank in free_ranks if rank < cluster.voters], (cluster.voters + 1) // 2),
    }[fault.target]
    return candidates[:count] if len(candidates) >= count else None
