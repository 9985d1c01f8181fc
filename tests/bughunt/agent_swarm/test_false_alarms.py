"""Plans in which the servers were right, but the swarm reported a failure."""

from pathlib import Path

import pytest

from raftsim.bughunt.plans.plan_file import read_plan
from tests.bughunt.agent_swarm.plans import passes


@pytest.mark.integration
@pytest.mark.parametrize("file", sorted(Path(__file__).with_name("false_alarms").iterdir()), ids=lambda file: file.stem)
def test_plan_passes(file):
    passes(read_plan(str(file)).plan)
