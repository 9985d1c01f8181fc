"""Outage trials on real servers. They're skipped without root or the products."""

import json
from pathlib import Path

import pytest

from tests.trials.cluster_spec import PRODUCTS
from tests.trials.isolation import RECORD_FILE, missing_requirement
from tests.trials.outages.cases import draw_case
from tests.trials.outages.record import Record
from tests.trials.runner import PASSED, Batch, run_batch

pytestmark = [pytest.mark.products, pytest.mark.linux]


def run_and_require_pass(batch: Batch) -> None:
    if problem := missing_requirement([batch.product] if batch.product else PRODUCTS):
        pytest.skip(problem)
    lines: list[str] = []
    assert run_batch(batch, lines.append) == PASSED, "\n".join(lines)


def kills_one_of_three(seed: int) -> bool:
    case = draw_case(seed, "etcd")
    return list(case.victim_ranks) == ["killed"] and len(case.cluster.names) == case.cluster.voters == 3


def test_killed_etcd_server(tmp_path: Path) -> None:
    seed = next(filter(kills_one_of_three, range(1000)))
    batch = Batch("outages", [seed], tmp_path, product="etcd")
    run_and_require_pass(batch)

    record = Record.from_json(json.loads((batch.directory(seed) / RECORD_FILE).read_text()))
    assert record.after.writable
    assert record.after.tolerance == 0
    assert {0, 1, 2} - set(record.after.replicating) == set(record.victims["killed"])
    assert len(list(batch.directory(seed).glob("logs-before-repairs/*.log"))) == 3


@pytest.mark.soak
@pytest.mark.timeout(3600)
def test_random_outages(tmp_path: Path) -> None:
    run_and_require_pass(Batch("outages", list(range(200)), tmp_path, jobs=10))
