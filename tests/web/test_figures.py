"""The web UI's interval statistics match the report for the same run."""

from collections import Counter
from collections.abc import Mapping
from pathlib import Path

import pytest

from raftsim.machine.variable_commands import decode_command
from raftsim.report.client_waits import MAX_CLIENTS
from raftsim.report.read_trace import read_trace
from tests.trace import runs
from tests.web.node import page_output

pytestmark = pytest.mark.integration

SIGNS = {"V": "Vote", "v": "Vote", "A": "Append", "♥": "Append", "S": "Install", "T": "TimeoutNow", "R": "Relay"}
GREETINGS = ("Hail", "Ping", "News")


@pytest.fixture(scope="module")
def calm(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("figures") / "calm.jsonl"
    runs.calm(path, loss=0.05)
    return path


def test_full_run_statistics_match_report(trace: Path, calm: Path) -> None:
    for path in (trace, calm):
        summary, clients = read_trace(str(path), None, decode_command)
        assert clients is not None
        found = page_output("statistics", path)
        assert found["elections"] == len(summary.elections)
        assert found["lost"] == summary.traffic.lost
        assert _by_type(found["sent"]) == _by_type(summary.traffic.sent)
        waits = sorted(found["waits"], reverse=True)[:MAX_CLIENTS]
        assert waits == pytest.approx([client.longest_s for client in clients.clients])
        took = {function: (len(times), times[-1]) for function, times in found["took"].items()}
        assert took == {each.function: (each.count, pytest.approx(each.max_s)) for each in clients.latencies}
        assert found["ended"]["refused"] == sum(client.refused for client in clients.clients)
        assert found["ended"]["unknown"] + found["open"] == sum(client.unknown for client in clients.clients)


def _by_type(sent: Mapping[str, int]) -> Counter[str]:
    """Convert letters and types of messages into names that both have."""
    found: Counter[str] = Counter()
    for name, number in sent.items():
        what = SIGNS.get(name, name).removesuffix("Reply")
        found["•" if what in GREETINGS else what] += number
    return found


def test_interval_statistics_sum_to_total(calm: Path) -> None:
    whole, first, second = (
        page_output("statistics", calm, *part) for part in ((), ("0", "3.00001"), ("3.00001", "99"))
    )
    assert first["elections"] + second["elections"] == whole["elections"] > 1
    for name in ("ended", "sent", "lost"):
        assert Counter(first[name]) + Counter(second[name]) == Counter(whole[name]), name
