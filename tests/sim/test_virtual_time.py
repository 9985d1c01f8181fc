"""The event queue."""

from raftsim.sim.virtual_time import Timeline
from tests.sim.parts import play


def test_ties_run_in_fifo_order_and_overdue_events_run_immediately() -> None:
    timeline, seen = Timeline(), list[str]()
    timeline.now = 1.0
    for time, what in ((2.0, "later"), (0.5, "late"), (1.0, "now"), (2.0, "last")):
        timeline.at(time, seen.append, what)
    play(timeline)
    assert seen == ["late", "now", "later", "last"]


def test_cancel_removes_only_matching_entry() -> None:
    timeline, seen = Timeline(), list[tuple[float, str]]()

    def see(what: str) -> None:
        seen.append((timeline.now, what))

    for time in (3.0, 1.0, 2.0):
        timeline.at(time, see, "copy")
    assert [time for time, _, _ in timeline.entries()] == [1.0, 2.0, 3.0]
    timeline.cancel((2.0, see, "copy"))
    play(timeline)
    assert seen == [(1.0, "copy"), (3.0, "copy")]
