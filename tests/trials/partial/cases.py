"""Turn a seed into a cluster, a workload, at most one fault, and a limit on the operator's access."""

import random
from dataclasses import dataclass

from tests.trials.cluster_spec import NAME_STYLES, PRODUCTS, ClusterSpec, draw_name
from tests.trials.partial.access import Access
from tests.trials.partial.faults import FAULTS

_HEALTHY_SHARE = 0.2
_LIMITS = {
    Access("reader", "all"): 2,
    Access("reader", "one-address"): 1,
    Access("reader", "one-server"): 1,
    Access("reader", "balancer"): 1,
    Access("none", "all"): 1,
    Access("admin", "one-address"): 1,
    Access("admin", "one-server"): 2,
    Access("admin", "balancer"): 2,
}


@dataclass(frozen=True)
class Case:
    """A seed can't choose who wins the election, so victims are ranks, and rank 0 is the leader."""

    cluster: ClusterSpec
    busy: bool
    fault: str | None
    victim_ranks: list[int]
    limit: Access
    first_address: int  # The index of the server that the operator queries first.
    stop_order: list[int]  # The order in which servers are chosen to test the fault tolerance.


def draw_case(seed: int, product: str | None = None) -> Case:
    rng = random.Random(seed)
    drawn_product = rng.choice(PRODUCTS)
    product = product or drawn_product
    size = rng.choice([3, 5])
    [limit] = rng.choices(list(_LIMITS), list(_LIMITS.values()))
    style = rng.choice(NAME_STYLES)
    cluster = ClusterSpec(
        product=product,
        names=[draw_name(rng, style, index) for index in range(size)],
        name_style=style,
        tls=rng.random() < 0.2,
        acls=limit.credential != "admin" or product == "vault",
    )
    fault, victim_ranks = (None, []) if rng.random() < _HEALTHY_SHARE else _draw_fault(rng, product, size)
    busy = rng.random() < 0.5
    return Case(cluster, busy, fault, victim_ranks, limit, rng.randrange(size), rng.sample(range(size), size))


def _draw_fault(rng: random.Random, product: str, size: int) -> tuple[str, list[int]]:
    names = [name for name, fault in FAULTS.items() if product in fault.products]
    [name] = rng.choices(names, [FAULTS[name].weight for name in names])
    target = rng.choice(FAULTS[name].targets)
    if target == "leader":
        return name, [0]
    count = {"follower": 1, "minority": size // 2, "majority": size // 2 + 1}[target]
    return name, sorted(rng.sample(range(1, size), count))
