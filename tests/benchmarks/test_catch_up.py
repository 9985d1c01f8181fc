"""Run the catch-up benchmark at a tiny scale, and check how it reports results."""

import json
import shutil
from dataclasses import asdict, replace
from pathlib import Path

import pytest

from benchmarks.catch_up import matrix
from benchmarks.catch_up.case import LOG, SNAPSHOT, Case
from benchmarks.catch_up.prediction import predict_s
from benchmarks.catch_up.servers import SYSTEMS
from tests.capabilities import require_command

pytestmark = [pytest.mark.integration, pytest.mark.linux]

CASE = Case("raftsim", LOG, mbit=10, round_trip_ms=2, link_s=0.4, value_bytes=10_000, timeout_s=60)
REAL_PRODUCT = [pytest.mark.products, pytest.mark.soak]


@pytest.mark.live
@pytest.mark.parametrize(
    "system",
    [
        pytest.param("raftsim", marks=pytest.mark.netns),
        pytest.param("Nomad", marks=REAL_PRODUCT),
        pytest.param("etcd", marks=REAL_PRODUCT),
    ],
)
def test_missing_data_crosses_the_limited_link(system: str, tmp_path: Path) -> None:
    require_command(["unshare", "--net", "--pid", "--fork", "--mount-proc", "tc", "qdisc", "show"])
    if (program := SYSTEMS[system].program) and shutil.which(program) is None:
        pytest.skip(f"{program} is not installed")
    file = tmp_path / "rows.json"
    case = [f"-systems={system}", "-mbit=10", "-round-trips=2", "-seconds=0.2"]
    matrix.main([*case, f"-json={file}", f"-logs={tmp_path}"])
    rows = json.loads(file.read_text())["rows"]
    assert [row["observed_method"] for row in rows] == [SNAPSHOT, LOG]
    assert all(row["time_s"] is not None and row["sent_bytes"] > row["missing_bytes"] for row in rows)
    assert len(list(tmp_path.glob("*/*.log"))) == 6


@pytest.mark.parametrize("method", [SNAPSHOT, LOG])
def test_prediction_respects_the_bandwidth(method: str) -> None:
    assert predict_s(replace(CASE, method=method)) is not None
    assert predict_s(replace(CASE, method=method, timeout_s=0.9 * CASE.minimum_s)) is None


def test_tables_show_timeouts_and_separate_cpu_bound_cases() -> None:
    row = asdict(CASE) | {"missing_bytes": 100, "sent_bytes": 110, "minimum_s": 10, "wait_s": 0.5, "elections": 0}
    rows = [
        row | {"time_s": 12, "cpu_s": {"follower": 1}},
        row | {"time_s": 20, "cpu_s": {"follower": 18}},
        row | {"time_s": None, "cpu_s": {"follower": 6}},
    ]
    others, cpu_bound = matrix.tables(rows)
    assert [cells[4:8] for cells in others[1:]] == [["12.0", "1.20", "0.5", "1.10"], ["> 60", "", "0.5", "1.10"]]
    assert [cells[4] for cells in cpu_bound[1:]] == ["20.0"]
