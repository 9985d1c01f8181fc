"""A report's timeline opens at the first election, unless something happened before it."""

import re

import pytest

from raftsim.report.report_page import page
from tests.report.runs import from_text, trace

FAILOVER = "  - put: 10\n  - crash: leader\n    as: old\n  - until: {leader: one, not: [old]}\n  - remove: old\n"


def drawn_periods(run):
    """Return the start and end of each timeline for a wide window."""
    labels = re.findall(r'class="wide"[^>]*Timeline from ([\d.]+)\ss to ([\d.]+)\ss', page([run]))
    return [(float(start), float(end)) for start, end in labels]


def test_timeline_opens_at_the_first_election_and_keeps_the_earlier_part():
    run = from_text(FAILOVER)
    first = trace(run).elections[0]
    main, earlier = drawn_periods(run)
    assert main == pytest.approx((first.stood_s, trace(run).end_s), abs=0.001)
    assert earlier == pytest.approx((0, first.time_s), abs=0.001)


@pytest.mark.parametrize(
    "steps",
    [
        "  - crash: n1\n  - run: 100ms\n  - restart: n1\n  - until: {leader: one}\n",
        "  - hold: {kind: append}\n    as: late\n  - run: 2s\n",
        "  - run: 100ms\n",
    ],
)
def test_timeline_opens_at_the_start_after_an_early_step_or_without_an_election(steps):
    assert [start for start, _ in drawn_periods(from_text(steps))] == [0]
