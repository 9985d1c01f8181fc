"""What a seed chooses before the cluster exists: its shape, and how the user models it."""

import random
from dataclasses import dataclass, replace

from tests.trials.cluster_spec import ClusterSpec, draw_cluster, draw_name
from tests.trials.maintenance.sources import Source, draw_source

_VOTER_WEIGHTS_FOR_PROCEDURES = {3: 7, 4: 2, 5: 12, 7: 0.5}
_VOTER_WEIGHTS = {1: 0.5, 2: 0.5, 3: 6, 4: 3, 5: 10, 6: 0.5, 7: 1}
_ZONES = ("east", "west", "north")


@dataclass(frozen=True)
class Case:
    spec: ClusterSpec
    dead: list[int]  # The indexes of the servers that die before the user models the cluster.
    zones: list[str]  # One per server, or empty. The user adds them to the model, because no product reports them.
    source: Source
    follows_procedure: bool  # If false, the plan is an arbitrary sequence of steps.


def draw_case(rng: random.Random, product: str | None = None) -> Case:
    follows_procedure = rng.random() < 0.55
    weights = _VOTER_WEIGHTS_FOR_PROCEDURES if follows_procedure else _VOTER_WEIGHTS
    [voters] = rng.choices(list(weights), list(weights.values()))
    spec = draw_cluster(rng, product)
    size = voters + spec.non_voters
    spec = replace(spec, names=[draw_name(rng, spec.name_style, index) for index in range(size)])

    # The cluster must keep its quorum. etcd rejects most changes, but not all, while a member is down.
    has_dead_server = voters >= 3 and rng.random() < (0.2 if voters >= 5 or not follows_procedure else 0.05)
    dead = [rng.randrange(size)] if has_dead_server else []
    zone_count = rng.choice([0, 0, 0, 2, 3])
    zones = [_ZONES[index % zone_count] for index in range(size)] if zone_count else []
    return Case(spec, dead, zones, draw_source(rng, spec.product), follows_procedure)
