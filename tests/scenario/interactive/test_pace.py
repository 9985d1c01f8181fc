"""Virtual time follows the speed setting, and doesn't catch up after falling behind."""

import pytest

from raftsim.scenario.interactive.pace import Pace


def test_virtual_time_follows_speed_and_steps() -> None:
    wall = [0.0]
    pace = Pace(lambda: wall[0])
    wall[0] = 0.01
    assert pace.allows() == pytest.approx(0.01)
    pace.passed(0.004)
    assert pace.allows() == pytest.approx(0.006), "unused time carries over"
    pace.set(10)
    wall[0] = 60
    assert pace.allows() == pytest.approx(0.5), "a long lag is capped"
    pace.set(0)
    assert pace.allows() == 0
    pace.step(0.02)
    pace.passed(0.005)
    assert pace.allows() == pytest.approx(0.015)
    pace.passed(0.015)
    assert pace.is_paused
    pace.step()
    assert pace.allows() > 1
    pace.on_event()
    assert pace.is_paused
    pace.on_event()
    wall[0] = 70
    assert pace.allows() == 0


@pytest.mark.parametrize("speed", [-1, 1001, float("nan")])
def test_invalid_speed_is_rejected(speed: float) -> None:
    with pytest.raises(ValueError, match="the speed must be between 0 and 1000"):
        Pace(lambda: 0.0).set(speed)


@pytest.mark.parametrize("seconds", [0, -1, 61, float("nan")])
def test_invalid_step_is_rejected(seconds: float) -> None:
    with pytest.raises(ValueError, match="the time step must be"):
        Pace(lambda: 0.0).step(seconds)
