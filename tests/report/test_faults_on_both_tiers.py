"""A report lists the same faults on both tiers, for every fault in the catalog."""

import pytest

from raftsim.faults.catalog import FAULTS
from raftsim.report.formatting import span_text
from tests.report import runs

pytestmark = pytest.mark.integration


def listed_faults(name, server, tier):
    """Return each row of the report's table of faults. Times only say whether they're before the repair."""
    spans = runs.trace(runs.run(runs.fault_scenario(name, server, tier), 1)).faults

    def text(span):
        """The tiers keep their files in different data directories."""
        return span_text(span).replace("/data/server/raft/", f"{span.server}/raft/")

    def stage(time_s):
        """An agent needs a moment to stop, so its fault can be a little shorter."""
        return None if time_s is None else time_s - spans[0].from_s > 0.9 * runs.FAULT_S

    return sorted(((span.server, text(span), stage(span.from_s), stage(span.to_s)) for span in spans), key=str)


@pytest.mark.parametrize("server", ["n1", "n2"], ids=["leader", "follower"])
@pytest.mark.parametrize("name", FAULTS)
@pytest.mark.sampled(4)
def test_tiers_list_the_same_faults(name, server):
    assert listed_faults(name, server, "agent") == listed_faults(name, server, "protocol") != []
