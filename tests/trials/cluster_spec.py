"""The shape of a trial's cluster, chosen randomly."""

import random
import string
import uuid
from dataclasses import dataclass

from tests.trials import network

PRODUCTS = ("nomad", "consul", "vault", "etcd")
NAME_STYLES = ("short", "fqdn", "ip", "uuid", "mixed")
_SIZE_WEIGHTS = {1: 1, 2: 1, 3: 6, 4: 2, 5: 3}


@dataclass(frozen=True)
class ClusterSpec:
    """`names` lists the voters first, then the non-voters. Vault also uses a server's name as its ID."""

    product: str
    names: list[str]
    name_style: str = "short"
    non_voters: int = 0
    tls: bool = False
    acls: bool = False

    @property
    def voters(self) -> int:
        return len(self.names) - self.non_voters

    def describe(self) -> str:
        size = f"{self.voters}+{self.non_voters}" if self.non_voters else str(self.voters)
        features = ["tls"] * self.tls + ["acls"] * self.acls
        return " ".join([self.product, f"x{size}", self.name_style, *features])


def draw_name(rng: random.Random, style: str, index: int) -> str:
    """Return a name in the given style for the server with this index."""
    names = {
        "short": f"n{index + 1}",
        "fqdn": f"srv{index + 1}.dc1.example.com",
        "ip": network.server_ip(index),
        "uuid": str(uuid.UUID(int=rng.getrandbits(128), version=4)),
        "mixed": f"Node-{string.ascii_uppercase[-1 - index]}",
    }
    return names[style]


def draw_cluster(rng: random.Random, product: str | None = None) -> ClusterSpec:
    """Choose a cluster of one to five servers. `product` overrides the randomly chosen product."""
    drawn_product = rng.choice(PRODUCTS)
    product = product or drawn_product
    [size] = rng.choices(list(_SIZE_WEIGHTS), list(_SIZE_WEIGHTS.values()))
    style = rng.choice(NAME_STYLES)
    # Only etcd has permanent non-voters without an enterprise license, and etcd 3.4 allows just one.
    has_learner = rng.random() < 0.3 and product == "etcd" and size > 1
    return ClusterSpec(
        product=product,
        names=[draw_name(rng, style, index) for index in range(size)],
        name_style=style,
        non_voters=int(has_learner),
        tls=rng.random() < 0.3,
        acls=rng.random() < 0.3 or product == "vault",
    )
