"""Run maintenance plans on real Nomad, Consul, Vault, and etcd servers, and compare with `raftsim plan`."""

import json
import signal
import time
from collections.abc import Iterator
from pathlib import Path
from random import Random
from typing import Any

from tests.acceptance.products.states import Row, raftsim, roles
from tests.cli.real_products import PRODUCTS, Refused, Servers, wait_until
from tests.ops.plan import etcd_cluster
from tests.ops.plan.plans import plan

SURVIVES, FRAGILE = "writes continue and survive a failure", "writes continue with no fault tolerance"
NO_PAUSE_S = 2.0  # on a busy machine a single write can take so long
ALL = ("nomad", "consul", "vault")
PLANS = {  # L leads, A to D follow. The number of servers, the steps, and the products.
    "stop the leader, start it": (3, "stop {L}; start {L}", ALL),
    "restart all, leader last": (3, "restart {A} {B} {L}", ("nomad", "consul")),
    "transfer, restart the old leader": (3, "transfer {A}; restart {L}", ALL),
    "replace a follower": (3, "replace {A} with n4", ALL),
    "replace the leader": (3, "replace {L} with n4", ("nomad", "consul")),
    "step down, replace the old leader": (3, "transfer {A}; replace {L} with n4", ("vault",)),
    "remove a running follower": (3, "remove {A}", ("nomad", "consul")),
    "remove a running follower, stop it": (3, "remove {A}; stop {A}", ("vault",)),
    "5 to 3": (5, "leave {A}; leave {B}", ALL),
    "stop two of 5, wait, stop a third": (5, "stop {A}; stop {B}; wait 100s; stop {C}", ALL),
    "stop a follower, wait, start it": (3, "stop {A}; wait 100s; start {A}; wait 30s; stop {B}", ("nomad", "consul")),
}


def steps_of(do: str, count: int) -> tuple[dict[str, Any], ...]:
    return plan({"name": "x", "cluster": {"nodes": count}}, do).steps


def forecast(folder: Path, do: str) -> dict[str, Any]:
    """Return the output of `raftsim plan -json` for the model in this directory."""
    file, out = folder / "twin.yaml", folder / "replay.yaml"
    return json.loads(raftsim("plan", str(file), f"-do={do}", "-json", "-seeds=1", "-j=1", f"-out={out}"))


def foretold(answer: dict[str, Any]) -> str:
    """Return the verdict for the last step that ran."""
    number, last = len(answer["steps"]) - 1, answer["steps"][-1]
    if last["pause_s"] is None:
        return f"writes stop at step {number}" if last["voters"] else f"step {number} is refused"
    return SURVIVES if last["safe"] else FRAGILE


def reality(servers: Any, steps: tuple[dict[str, Any], ...]) -> str:
    """Run the steps. Return "" if writes succeed after each one."""
    number = 0
    for step in steps:
        number += "run" not in step
        try:
            servers.take(step)
        except (Refused, etcd_cluster.Refused) as refusal:
            print(f"step {number}: {refusal}")  # noqa: T201
            return f"step {number} is refused"
        if not servers.writes():
            return f"writes stop at step {number}"
    return ""


def after_a_death(servers: Servers) -> str:
    """Kill the leader."""
    servers.signal(signal.SIGKILL, servers.await_leader(next(iter(servers.processes))))
    return SURVIVES if servers.processes and servers.writes() else FRAGILE


def _copy(servers: Servers, folder: Path) -> None:
    raftsim(
        "twin",
        f"-out={folder / 'twin.yaml'}",
        servers.address_option(*servers.processes),
        env=servers.environment("n1"),
    )


def _holds(pause_s: float, foretold_s: list[float]) -> bool:
    low, high = foretold_s
    return low <= pause_s <= (NO_PAUSE_S if high < 0.1 else high)


def _range(foretold_s: list[float]) -> str:
    return "no pause" if foretold_s[1] < 0.1 else "pause {:g} to {:g} s".format(*foretold_s)


def maintenance(folder: Path, product: str, name: str) -> Iterator[Row]:
    count, do, _ = PLANS[name]
    leaves = {"leave_on_terminate": True} if product == "nomad" and name == "5 to 3" else {}
    with PRODUCTS[product](folder, count, **leaves) as servers:
        _copy(servers, folder)
        leader, *followers = roles(servers)
        do = do.format(L=leader, **dict(zip("ABCD", followers, strict=False)))
        with servers.pauses() as pause_s:
            real = reality(servers, steps_of(do, count))
        if name == "remove a running follower":
            wait_until(lambda: servers.member(followers[0], leader))
            real = "step 1 is refused"  # in effect: the server is a member again
        real = real or after_a_death(servers)
    answer = forecast(folder, do)
    said = foretold(answer)
    if real not in (SURVIVES, FRAGILE) or said != real:
        yield Row(name, real, said, said == real)
        return
    pause = answer["pause_s"]
    yield Row(name, f"pause {pause_s[0]:.1f} s; {real}", f"{_range(pause)}; {said}", _holds(pause_s[0], pause))


def death(folder: Path, product: str) -> Iterator[Row]:
    """The column "With a failure", four times."""
    measured: list[float] = []
    with PRODUCTS[product](folder) as servers:
        _copy(servers, folder)
        for _ in range(4):
            leader, other, _ = roles(servers)
            with servers.pauses() as pause_s:
                servers.signal(signal.SIGKILL, leader)
                assert servers.writes()
            measured += pause_s
            servers.take({"start": leader})
            servers.take({"promote": leader})  # the autopilot may already have removed it
    pause = forecast(folder, f"stop {other}")["steps"][0]["pause_with_failure_s"]
    real = f"pauses {', '.join(f'{one:.1f}' for one in measured)} s"
    yield Row("the leader dies", real, _range(pause), all(_holds(one, pause) for one in measured))


def drawn(product: str, seed: int) -> tuple[int, str]:
    """A number of servers, and 3 to 5 steps. The product may refuse them, and they may stop the writes."""
    rng = Random(f"{product}/{seed}")
    count = rng.choice((3, 3, 4, 5, 5))
    up, down, new = [f"n{k}" for k in range(1, count + 1)], [], []
    steps: list[str] = []
    for number in range(rng.randint(3, 5)):
        voters = [name for name in up if name not in new]
        choices = {"stop": up, "leave": voters, "transfer": voters, "add": [f"n{count + 1 + number}"]}
        choices |= {"start": down, "remove": down, "promote": [name for name in new if name in up]}
        choices |= {"wait": ["100s"] if product == "nomad" and down else []}
        verb = rng.choice([verb for verb in ("stop", "start", "promote", *choices) if choices[verb]])
        name = rng.choice(choices[verb])
        steps.append(f"{verb} {name}")
        for names, loses, gains in ((up, "stop leave", "start add"), (down, "start remove", "stop")):
            if verb in loses.split():
                names.remove(name)
            elif verb in gains.split():
                names.append(name)
        new = [one for one in new if (verb, one) != ("promote", name)] + [name] * (verb == "add")
        if len(up) < 2:
            break
    is_whole = len(steps) >= 3 and not steps[-1].startswith("wait")  # a plan's last row starts before its waits
    return (count, "; ".join(steps)) if is_whole else drawn(product, seed + 1000)


def random_maintenance(folder: Path, product: str, seed: int) -> Iterator[Row]:
    count, do = drawn(product, seed)
    steps = steps_of(do, count)
    if product == "etcd":
        with etcd_cluster.EtcdCluster(folder, count) as cluster:
            raftsim("twin", f"-address={cluster.address}", f"-out={folder / 'twin.yaml'}")
            if not (real := reality(cluster, steps)):
                cluster.settle()
                cluster.kill(cluster.voters[0])
                real = SURVIVES if cluster.voters and cluster.writes() else FRAGILE
    else:
        with PRODUCTS[product](folder, count) as servers:
            _copy(servers, folder)
            began = time.monotonic()
            real = reality(servers, steps)
            print(f"the steps took {time.monotonic() - began:.0f} s")  # noqa: T201
            real = real or after_a_death(servers)
    said = foretold(forecast(folder, do))
    yield Row(f"{count} servers: {do}", real, said, said == real)
