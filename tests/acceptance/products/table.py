"""Run the comparisons with real products, each in a separate network namespace that has only loopback.

`python -m tests.acceptance.products.table PATTERN [AT_ONCE]` prints the table of the comparisons whose names match.
"""

import json
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.isolation import isolate
from raftsim.ops.drill.session import DRILLS
from raftsim.products.registry import PRODUCTS, REAL_PRODUCTS
from tests.acceptance.products import advice, drills, plans, states
from tests.acceptance.products.states import Row
from tests.http.acl.nomad import APART

RANDOM = 15  # maintenances for each of Nomad and etcd
_INSIDE, _ROW = "--inside", "row: "

COMPARISONS: dict[str, Callable[[Path], Iterator[Row]]] = {  # each name starts with the program
    **{
        f"{product} {name}": partial(compare, product=product)
        for name, compare in {
            "why: followers": states.followers,
            "why: stopped leader": partial(states.leaders, fault="stopped"),
            "why: frozen leader": partial(states.leaders, fault="frozen"),
            "why: majority": states.majority,
            "why: tokens": states.tokens,
            "plan: the leader dies": plans.death,
            "advice: lost majority": advice.lost_majority,
            "advice: all addresses changed": advice.all_moved,
        }.items()
        for product in plans.ALL
    },
    "vault why: seals": states.seals,
    "vault why: tls": states.tls,
    **{
        f"{product} advice: {compare.__name__.replace('_', ' ')}": partial(compare, product=product)
        for compare in (advice.readdress, advice.readdress_without_a_majority)
        for product in ("nomad", "consul")
    },
    "consul advice: protocol 2": advice.protocol_2,
    "vault advice: init": advice.vault_init,
    "etcd advice: lost majority": advice.etcd_lost_majority,
    "etcd advice: members": advice.etcd_members,
    "etcd advice: quota": advice.etcd_quota,
    "nomad runbook: backup": drills.backup,
    **{
        f"{product} drill: {name}": partial(drills.drill, product=product, name=name)
        for name in DRILLS
        for product in REAL_PRODUCTS
        if PRODUCTS[product].verified_on
    },
    **{
        f"{product} outage: {arguments}": partial(drills.outage, product=product, arguments=arguments)
        for product, runs in drills.OUTAGES.items()
        for arguments in runs
    },
    **{f"{product} requests": partial(advice.requests, product=product) for product in (*plans.ALL, "etcd")},
    **{
        f"{product} plan: {name}": partial(plans.maintenance, product=product, name=name)
        for name, (_, _, products) in plans.PLANS.items()
        for product in products
    },
    **{
        f"{product} random: {seed}": partial(plans.random_maintenance, product=product, seed=seed)
        for seed in range(RANDOM)
        for product in ("nomad", "etcd")
    },
}


def rows_of(name: str) -> list[Row]:
    """The rows of a comparison. If it does not come to its end, the last row has the error."""
    command = [*APART, sys.executable, "-m", "tests.acceptance.products.table", _INSIDE, name]
    done = subprocess.run(command, capture_output=True, text=True, check=False, cwd=Path(__file__).parents[3])
    lines = done.stdout.splitlines()
    rows = [Row(*json.loads(line.removeprefix(_ROW))) for line in lines if line.startswith(_ROW)]
    notes = "; ".join(line for line in lines if not line.startswith(_ROW))
    rows = [row if row.right or not notes else row._replace(real=f"{row.real} ({notes})") for row in rows]
    return [*rows, Row(name, notes, done.stderr[-600:], right=False)] if done.returncode else rows


def _main(pattern: str, more: str = "4") -> None:
    if pattern == _INSIDE:
        with TemporaryDirectory() as folder:
            for row in COMPARISONS[more](Path(folder)):
                print(_ROW + json.dumps(row), flush=True)  # noqa: T201
        return
    names = [name for name in COMPARISONS if re.search(pattern, name)]
    with ThreadPoolExecutor(int(more)) as pool:
        for name, rows in zip(names, pool.map(rows_of, names), strict=True):
            for *cells, right in rows:
                print("", name.split()[0], *cells, "right" if right else "WRONG", "", sep=" | ", flush=True)  # noqa: T201


if __name__ == "__main__":
    isolate()
    _main(*sys.argv[1:])
