"""The generator covers what it promises."""

from tests.trials.cluster_spec import NAME_STYLES, PRODUCTS
from tests.trials.outages.cases import draw_case
from tests.trials.outages.faults import FAULTS

CASES = [draw_case(seed) for seed in range(500)]


def test_seed_determines_the_case() -> None:
    assert [draw_case(seed) for seed in range(20)] == CASES[:20]


def test_every_fault_and_cluster_shape_occurs() -> None:
    clusters = [case.cluster for case in CASES]
    assert {name for case in CASES for name in case.victim_ranks} == set(FAULTS)
    assert {cluster.name_style for cluster in clusters} == set(NAME_STYLES)
    assert {cluster.non_voters for cluster in clusters} == {0, 1}
    for product in PRODUCTS:
        own_clusters = [cluster for cluster in clusters if cluster.product == product]
        assert {len(cluster.names) for cluster in own_clusters} == {1, 2, 3, 4, 5}
        assert any(cluster.tls and cluster.acls for cluster in own_clusters)


def test_about_one_cluster_in_five_is_healthy() -> None:
    assert 0.15 < sum(not case.victim_ranks for case in CASES) / len(CASES) < 0.25


def test_no_server_has_two_faults() -> None:
    for case in CASES:
        ranks = [rank for victims in case.victim_ranks.values() for rank in victims]
        assert len(ranks) == len(set(ranks))
