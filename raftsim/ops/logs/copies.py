"""Recognize one server's log in several files, such as a log file and an export of the journal."""

from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Collection, Sequence

from raftsim.ops.logs.events import Event
from raftsim.ops.logs.log_line import LogLine

_Signature = tuple[float, str, frozenset[tuple[str, str]]]  # the time, message, and fields, which wrappers preserve


def mark_copies(lines: Sequence[Event | LogLine], hosts: Collection[str]) -> None:
    """Set `copy_of` on the lines of each server whose log repeats another server's log.

    `hosts` are the names that come from the lines rather than from filenames. Those servers are known to be distinct.
    """
    signatures = defaultdict[str, set[_Signature]](set)
    for line in lines:
        message = line.words if isinstance(line, Event) else line.message
        signatures[line.server].add((line.time, message, frozenset(line.fields.items())))
    times = {server: sorted(time for time, _, _ in own) for server, own in signatures.items()}
    writers: dict[_Signature, str] = {}
    originals: dict[str, str] = {}
    for server in sorted(signatures, key=lambda name: (name not in hosts, -len(times[name]), name)):
        shared = Counter(writers.setdefault(signature, server) for signature in signatures[server])
        for other, count in sorted(shared.items()):
            # Two servers can log the same line at the same time, but most of their lines differ.
            if other != server and server not in hosts and 2 * count > _overlap(times[server], times[other]):
                originals[server] = originals.get(other, other)
    for line in lines:
        line.copy_of = originals.get(line.server, "")


def _overlap(first: Sequence[float], second: Sequence[float]) -> int:
    """Return the number of lines that the sparser log has in the period that both logs cover."""
    start, end = max(first[0], second[0]), min(first[-1], second[-1])
    return min(bisect_right(times, end) - bisect_left(times, start) for times in (first, second))
