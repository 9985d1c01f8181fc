"""Maintenance trials on real servers. They're skipped without root or the products."""

from pathlib import Path

import pytest

from tests.trials.cluster_spec import PRODUCTS
from tests.trials.isolation import missing_requirement
from tests.trials.runner import PASSED, Batch, run_batch

pytestmark = [pytest.mark.products, pytest.mark.linux]


@pytest.mark.soak
@pytest.mark.timeout(3600)
def test_random_maintenance(tmp_path: Path) -> None:
    if problem := missing_requirement(PRODUCTS):
        pytest.skip(problem)
    lines: list[str] = []
    batch = Batch("maintenance", list(range(100)), tmp_path, jobs=8)
    assert run_batch(batch, lines.append) == PASSED, "\n".join(lines)
