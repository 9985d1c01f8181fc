"""Computing the figures stays cheap after a long run."""

from raftsim.trace.timeline.figures import InjectedFault
from raftsim.trace.timeline.leader_watch import Window, WorkingPeriod
from raftsim.trace.timeline.measurement import Leadership, measure


def test_an_outage_only_examines_nearby_faults():
    examined = []

    class Crash:
        def __init__(self, at_s):
            self.fault = InjectedFault("crash", "n1", at_s)

        @property
        def when(self):
            examined.append(self)
            return Window(self.fault.at_s, self.fault.at_s)

    times = range(1, 501)
    periods = [WorkingPeriod("n1", Window(at_s - 0.5, at_s - 0.5), Window(at_s, at_s)) for at_s in times]
    figures = measure(Leadership(periods, len(times)), list(map(Crash, times)), [], 501)
    assert [outage.fault.at_s for outage in figures.outages] == list(times)
    assert len(examined) < 100 * len(times)
