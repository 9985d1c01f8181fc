"""Seeds reach every fault, and healthy clusters of every product."""

import itertools

from tests.trials.cluster_spec import PRODUCTS
from tests.trials.partial.cases import draw_case
from tests.trials.partial.faults import FAULTS

CASES = [draw_case(seed) for seed in range(500)]


def test_every_fault_is_drawn() -> None:
    assert {case.fault for case in CASES} == {None, *FAULTS}


def test_every_product_has_idle_and_busy_healthy_clusters() -> None:
    healthy = {(case.cluster.product, case.busy) for case in CASES if case.fault is None}
    assert healthy == set(itertools.product(PRODUCTS, [False, True]))


def test_weaker_tokens_are_enforced() -> None:
    assert all(case.cluster.acls for case in CASES if case.limit.credential != "admin")
