"""A leader's working periods. `tests/scenario/test_figures_observed.py` checks them on whole clusters."""

from raftsim.trace.timeline.leader_watch import LeaderWatch, Window, WorkingPeriod
from raftsim.trace.timeline.measurement import Leadership, measure


def test_a_slow_wait_that_is_still_going_on_limits_the_precision():
    watch = LeaderWatch("n1", "n1", 1, lambda _: None)
    for index in (1, 2):
        watch.appended(index, index)
        watch.committed(index + 0.25, index)
    watch.appended(3.0, 3)
    period = watch.current(3.375)
    assert (period.is_open, period.longest_wait_s) == (True, 0.375)


def test_a_slow_wait_is_an_outage_if_another_leader_ends_it():
    unaware = WorkingPeriod("n1", Window(0.0, 0.0), Window(1.0, 2.0), is_open=True)
    successor = WorkingPeriod("n2", Window(1.5, 1.5), Window(2.0, 2.0), is_open=True)
    (outage,) = measure(Leadership([unaware, successor], elections=2, resolution_s=0.1), [], [], 2.0).outages
    assert (outage.old_leader, outage.next_leader, outage.end_s) == ("n1", "n2", 1.5)
    assert outage.start_s - outage.precision_s == 1.0
