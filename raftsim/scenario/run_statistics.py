"""Summarize what a run did and what it checked."""

from raftsim.scenario.steps.put_and_get import describe_writes
from raftsim.scenario.steps.run_report import Report


def statistics(report: Report) -> str:
    """Summarize a run's expectations, elections, writes, events, and duration on one line."""
    if report.summary:
        return report.summary
    parts = [_plural(report.expectations, "expectation"), _plural(report.elections, "election")]
    operations = sum(map(len, report.histories.values()))
    if report.writes or not operations:
        parts.append(describe_writes(report.writes))
    if operations:
        parts.append(f"{operations:,} client operation{'' if operations == 1 else 's'}")
    if report.events is not None:
        parts.append(f"{report.events:,} events")
    if report.virtual_s is None:
        parts.append(f"{report.wall_s:.1f} s")
    else:
        parts.append(f"{report.virtual_s:.1f} s of virtual time in {report.wall_s * 1000:.0f} ms")
    return ", ".join(parts)


def evidence(report: Report) -> list[str]:
    """Return one line about what a live run checked, and one about what it didn't."""
    counts = report.checked
    checked = [_plural(report.expectations, "expectation")]
    unchecked = ["Raft's invariants (virtual time only)"]
    if counts.keys_read_back:
        writes = _plural(counts.acknowledged_writes, "acknowledged write")
        checked.append(f"{writes}, by reading back {_plural(counts.keys_read_back, 'key')}")
    else:
        unchecked.append("lost writes (no 'acked: present')")
    if counts.linearizable_reads or counts.linearizable_writes:
        reads, writes = _plural(counts.linearizable_reads, "read"), _plural(counts.linearizable_writes, "write")
        checked.append(f"linearizability of {reads} and {writes}")
    if not counts.linearizable_reads:
        unchecked.append("stale reads (0 reads in a checked client history)")
    if counts.expected_reads:
        checked.append(f"the value of {_plural(counts.expected_reads, 'read')}")
    if counts.snapshot_installs:
        checked.append(_plural(counts.snapshot_installs, "snapshot install"))
    return [f"Checked: {'; '.join(checked)}", f"Not checked: {'; '.join(unchecked)}"]


def _plural(number: int, noun: str) -> str:
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"
