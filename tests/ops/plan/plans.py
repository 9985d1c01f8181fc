"""Plans with known answers."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, Final

from raftsim.ops.plan.expand_steps import expand_steps
from raftsim.ops.plan.plan import Plan, plan_of
from raftsim.ops.plan.rehearsal import SimulatedStage, StepResult, simulate_stage, try_failures
from raftsim.ops.plan.simulation import Checkpoint
from raftsim.scenario.language.inline_steps import scenario_of
from raftsim.scenario.language.yaml_output import Document, read

ZONES: Final = {"zones": {"eu-us": {"delay": "40ms"}}}
VERSIONS: Final = {"nomad": "1.11.3", "consul": "1.7.3", "vault": "2.0.1", "etcd": "3.4.23"}


@dataclass(frozen=True)
class Known:
    """`spare` is the fault tolerance at the start and after each step. `unsafe` is the first unsafe step, if any."""

    nodes: Any
    do: str
    spare: tuple[int, ...]
    unsafe: int | None = None
    network: Any = None

    @property
    def plan(self) -> Plan:
        head: Document = {"name": "known", "cluster": {"nodes": self.nodes, "leader": "n1"}}
        return plan(head | ({"network": self.network} if self.network else {}), self.do)


def plan(head: Document, do: str) -> Plan:
    """Return the plan as `raftsim plan -do` reads it."""
    return expand_steps(typed_plan(head, do))


def stages(planned: Plan, seed: int = 0) -> Iterator[SimulatedStage]:
    """Simulate the plan in this process, without any further failure."""
    start: Checkpoint | None = Checkpoint(planned.scenario(planned.steps), seed)
    while start is not None:
        stage = simulate_stage(start)
        yield stage
        start = stage.end


def rehearse(planned: Plan, seed: int = 0) -> list[StepResult]:
    return [try_failures(stage) for stage in stages(planned, seed)]


def typed_plan(head: Document, do: str) -> Plan:
    """Return the plan before its compound steps are expanded."""
    return plan_of(read(scenario_of(do, Plan(head, ()).scenario(()), planned=True).text, planned=True))


def model(product: str, count: int = 3, version: str = "", **node_keys: dict[str, Any]) -> Document:
    """Return a model of servers n1, n2, and so on, whose IDs are id-1, id-2, and so on. n1 is the leader."""
    nodes = [
        {"id": f"n{number}", "product_id": f"id-{number}", **node_keys.get(f"n{number}", {})}
        for number in range(1, count + 1)
    ]
    cluster = {"product": product, "raft_protocol": 3, "leader": "n1", "election": ["1s", "2s"], "nodes": nodes}
    if version := version or VERSIONS.get(product, ""):
        cluster["version"] = version
    return {"name": "model", "cluster": cluster, "settings": {"fast_failover": False}}


def _in_zones(**servers: str) -> list[dict[str, str]]:
    return [{"id": name, "zone": zone} for name, zone in servers.items()]


PLANS: Final = {
    "replace three of three, one by one": Known(
        3, "; ".join(f"add n{i + 3}; promote n{i + 3}; remove n{i}; stop n{i}" for i in (1, 2, 3)), (1,) * 13
    ),
    "replace one of three, the old one first": Known(3, "remove n3; stop n3; add n4; promote n4", (1, 0, 0, 0, 1), 1),
    "replace one of five under its name": Known(5, "remove n2; stop n2; add n2; promote n2", (2, 1, 1, 1, 2)),
    "stop two of five simultaneously": Known(5, "stop [n4, n5]", (2, 0), 1),
    "remove two of five simultaneously": Known(5, "change {n4: remove, n5: remove}; stop [n4, n5]", (2, 1, 1)),
    "stop one of four": Known(4, "stop n4", (1, 0), 1),
    "remove one of four": Known(4, "remove n4; stop n4", (1, 1, 1)),
    "restart a non-voter": Known(
        [{"id": "n1"}, {"id": "n2"}, {"id": "n3"}, {"id": "n4", "voter": False}], "stop n4; start n4", (1, 1, 1)
    ),
    "stop the smaller of two zones": Known(
        _in_zones(n1="eu", n2="eu", n3="eu", n4="us", n5="us"), "stop {zone: us}; start {zone: us}", (2, 0, 2), 1, ZONES
    ),
    "move to a new zone": Known(
        _in_zones(n1="eu", n2="eu", n3="us"),
        "add n4 zone us; promote n4; remove n2; stop n2; add n5 zone us; promote n5; transfer n4; remove n1; stop n1",
        (1,) * 10,
        network=ZONES,
    ),
    "remove the leader of five": Known(5, "remove n1; stop n1", (2, 1, 1)),
    "fill the disk of one of three": Known(
        3, "disk {node: n3, fill: 0}; put {count: 1000, clients: 8} via leader", (1, 0), 1
    ),
    "demote one of three": Known(3, "demote n3; stop n3", (1, 0, 0), 1),
    "upgrade two of five with a transfer": Known(
        5, "stop n2; start n2; transfer n2; stop n1; start n1", (2, 1, 2, 2, 1, 2)
    ),
    "start with a dead server": Known(
        [{"id": "n1"}, {"id": "n2"}, {"id": "n3", "up": False}], "remove n3; add n4; promote n4", (0, 0, 0, 1), 0
    ),
}
