"""The longest outage that a group of clients sees."""

from raftsim.check import Operation
from raftsim.scenario.model.client_results import ClientGroupResults


class FakeShift:
    """A shift with responses at these times."""

    idle = True

    def __init__(self, *answers: float) -> None:
        self.operations = [Operation("c", "put", "k", time, None, time - 0.1, time) for time in answers]

    def stop(self) -> None: ...

    def history(self) -> list[Operation]:
        return self.operations


def test_longest_gap_excludes_stopped_periods() -> None:
    times = iter([0.0, 5.0, 6.0, *[20.0] * 20])
    shifts = iter([FakeShift(1.0, 2.0, 4.5), FakeShift(7.0, 15.0)])
    crowd = ClientGroupResults("c", lambda _: next(shifts), lambda: next(times))
    crowd.stop()
    crowd.start()
    assert crowd.longest_gap(0.0) == 8.0  # between 7 and 15; no client was working from 5 to 6
    assert crowd.longest_gap(15.5) == 4.5
    assert crowd.acked(1.5) == 4
