"""Compares the write downtime of real products with their simulated models.

Run `python -m tests.acceptance.products.downtime PRODUCT [FAULT...]` on an idle machine, in a network namespace that
has only loopback. Each real run starts a new cluster.
"""

import sys
from statistics import median

from benchmarks.isolation import isolate
from raftsim.measure.fidelity import longest_outage
from raftsim.products.programs import find_program
from raftsim.scenario.language.load import parse
from raftsim.scenario.live.on_product import as_simulated, on_product
from raftsim.scenario.live_runner import run_live
from raftsim.scenario.runner import run_simulated
from raftsim.scenario.steps.run_report import PASS

FAULTS = ("crash", "pause", "isolate", "stop")
REAL_RUNS, SIMULATED_RUNS = 10, 50
SCENARIO = """
name: downtime
cluster: {nodes: 3, heartbeat: 100ms, election: [1s, 2s]}
clients: [{name: app, count: 4, rate: 20/s, mix: {put: 1}}]
steps:
  - until: {leader: one, client: app, acked: ">= 30"}
  - FAULT: leader
    as: old
  - until: {leader: one, not: [old], client: app, acked: ">= 8", since: old}
expect: {acked: present}
"""


def downtime_s(report):
    assert report.verdict == PASS, report.reason
    return longest_outage(report.histories["app"])


def ignore(_line):
    pass


def main(product, *faults):
    all_match = True
    for fault in faults or FAULTS:
        scenario = on_product(parse(SCENARIO.replace("FAULT", fault), "downtime"), find_program(product))
        real = sorted(downtime_s(run_live(scenario, seed, 1.0, ignore)) for seed in range(REAL_RUNS))
        model = as_simulated(scenario)
        simulated = [downtime_s(run_simulated(model, seed, ignore, digested=False)) for seed in range(SIMULATED_RUNS)]
        matches = abs(median(simulated) - median(real)) <= max(0.3, 0.3 * median(real))
        all_match &= matches
        print(  # noqa: T201
            f"{product} {fault}: real {median(real):.2f} s ({real[0]:.2f} to {real[-1]:.2f}),"
            f" simulated {median(simulated):.2f} s, {'match' if matches else 'MISMATCH'}",
            flush=True,
        )
    return int(not all_match)


if __name__ == "__main__":
    isolate()
    sys.exit(main(*sys.argv[1:]))
