"""A report lists the same faults on both tiers, for every fault in the catalog."""

from dataclasses import replace

import pytest

from raftsim.faults.catalog import FAULTS
from raftsim.report.formatting import span_text
from raftsim.scenario.language.load import parse
from tests.conformance.fault_cases import example
from tests.report import runs

pytestmark = pytest.mark.integration

NAMES = ("n1", "n2", "n3")
HEAD = "name: faults\ncluster: {leader: n1}\ndisks: {form: bytes}\nrequire_effects: false\nsteps: [put: 2, run: 1s]\n"


def listed_faults(fault, tier):
    """Return each row of the report's table of faults, with its times rounded to the steps of the run."""
    injected_s = 0.0

    def program(cluster):
        nonlocal injected_s
        injected_s = cluster.now
        cluster._context.inject(fault)
        for _ in range(4):
            cluster.attempt({"write": {"key": "x" * 5000}}, wait=False)
            cluster.run("500ms")
        cluster.clear_faults()
        cluster.run("2s")

    def text(span):
        """The tiers keep their files in different data directories."""
        return span_text(span).replace("/data/server/raft/", f"{span.server}/raft/")

    def stage(time_s):
        return None if time_s is None else int((time_s - injected_s + 1e-6) // 2)

    run = runs.run(replace(parse(f"tier: {tier}\n{HEAD}", "faults.yaml"), program=program), 1)
    spans = runs.trace(run).faults
    return sorted(((span.server, text(span), stage(span.from_s), stage(span.to_s)) for span in spans), key=str)


@pytest.mark.parametrize("server", ["n1", "n2"], ids=["leader", "follower"])
@pytest.mark.parametrize("name", FAULTS)
def test_tiers_list_the_same_faults(name, server):
    fault = example(FAULTS[name], server, NAMES)
    assert listed_faults(fault, "agent") == listed_faults(fault, "protocol") != []
