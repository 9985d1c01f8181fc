"""A report's first screen keeps the events and log messages that explain the failure."""

from dataclasses import replace

from raftsim.check.violation import Violation
from raftsim.grader.findings.server_logs import LogLine, last_distinct_lines
from raftsim.grader.loading.implementation import implementation
from raftsim.grader.results.key_events import SHOWN_FAULTS, KeyEvents
from raftsim.grader.simulating import fault_patterns
from raftsim.grader.simulating.faults import Plan, PlannedFault
from raftsim.grader.simulating.run import Options, Run
from tests.grader.my_raft import Raft


def key_events(plan, only, steps=()):
    """Run a correct Raft, and return the key events for a violation by each of its servers."""
    run = Run(implementation(Raft), 0, Options(only=only), plan, observers=[lambda event: observer.observe(event)])  # noqa: PLW0108
    observer = KeyEvents(run)
    ending = replace(run.simulate(), state=run.monitor.state())
    endings = {name: replace(ending, violation=Violation("ordering", 0.0, name, "")) for name in run.world.names}
    return {name: "\n".join(event.text for event in observer.select(endings[name], steps)) for name in endings}


def test_faults_of_other_servers_do_not_displace_the_relevant_one() -> None:
    noise = [(float(time), "n9 is paused") for time in range(1, 2 * SHOWN_FAULTS)]
    text = key_events(Plan((), length=1.0), "elections", [(0.0, "n1's writes start to fail"), *noise])["n1"]
    assert "n1's writes start to fail" in text
    assert text.count("n9") == SHOWN_FAULTS - 1


def test_truncation_shows_the_message_that_caused_it() -> None:
    fault = PlannedFault(fault_patterns.isolate, 2.0, 5.0, "n1", "n2", at_leader=True, fraction=0.0, commands=3)
    texts = key_events(Plan((fault,), length=8.0), "replication").values()
    assert any(" on, when it receives AppendEntries (term " in text for text in texts)


def test_snapshots_are_shown() -> None:
    assert "n1 takes a snapshot at index " in key_events(Plan((), length=15.0), "snapshots")["n1"]


def test_repeating_log_message_does_not_displace_its_cause() -> None:
    texts = ["INFO started", "ERROR write failed", *(f"WARN retry in {delay}ms" for delay in range(9)), "DEBUG tick"]
    lines = last_distinct_lines([LogLine(0.0, "n1", text) for text in texts], 2)
    assert [line.text for line in lines] == ["ERROR write failed", "WARN retry in 8ms"]
