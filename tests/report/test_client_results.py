"""The client part of a report, from the clients' own histories."""

from raftsim.check import CheckResult
from raftsim.report.client_results import clients
from tests.report.runs import STALE_READ, stale_read_results


def test_stale_read_yields_minimal_counterexample() -> None:
    """The smallest illegal history has only the operations that are needed. Its last one contradicts the others."""
    found = stale_read_results()
    assert (found.verdict, found.reason) == ("violated", "3 operations")
    assert [(one.client, one.function, one.key, one.value) for one in found.illegal] == [
        ("app-1", "put", "x", "old"),
        ("app-1", "put", "x", "new"),
        ("app-2", "get", "x", "old"),
    ]


def test_per_client_statistics() -> None:
    waits = {client.name: client for client in stale_read_results().clients}
    assert set(waits) == {"app-1", "app-2", "app-3"}
    assert (waits["app-1"].ok, waits["app-1"].unknown) == (2, 1)
    assert (waits["app-1"].since_s, waits["app-1"].longest_s, waits["app-1"].served_again) == (5.5, 3.5, False)


def test_run_without_clients() -> None:
    assert clients({}, None, 1.0) is None
    assert clients({"app": []}, CheckResult("ok", 0), 1.0) is None


def test_unchecked_history_is_checked_for_the_report() -> None:
    found = clients({"app": STALE_READ}, None, 9.0)
    assert found is not None
    assert found.verdict == "violated"
