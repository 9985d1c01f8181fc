"""A live run's summary is based on polls, which can miss a fast failover."""

from types import SimpleNamespace

import pytest

from raftsim.scenario.run_summary import RunSummarizer
from raftsim.scenario.steps.run_report import Report


def view_with(*leaders):
    def status(name):
        return {"id": name, "configuration": {"servers": [{"id": name, "voter": True}]}, "followers": []}

    return SimpleNamespace(leaders=lambda: leaders, statuses={name: status(name) for name in leaders})


@pytest.mark.parametrize(
    ("polls", "expected"),
    [
        ([["a"], ["a"], ["b"], ["b"]], "No leader for at most 50 ms."),
        ([["a"], [], [], ["b"]], "No leader for 100 ms."),
        ([[], ["a"], ["a"], ["a"]], "There was always a leader after the first election."),
    ],
)
def test_failover_between_two_polls_is_reported(polls, expected):
    summarizer = RunSummarizer()
    for number, leaders in enumerate(polls):
        summarizer.on_state(number * 0.05, 0, view_with(*leaders))
    assert summarizer.summarize(Report("live", "", 0)) == expected
